package check

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

var modelSeeds = flag.Uint64("seeds", 2000, "how many histories TestChoiceOfSourceInModel makes up")

// modelOutage is a random subset of the sources of a modelHistory, as facts and as they truly are.
type modelOutage struct {
	fixture
	content   map[string][]uint32 // the writes of each source that repair can choose, by its host or name
	committed []uint32            // all writes that a source, or the WAL beside it, shows as committed
}

func newModelOutage(h *modelHistory) *modelOutage {
	o := &modelOutage{fixture: withData(3), content: map[string][]uint32{}}
	o.cutPower()
	if len(h.backups) > 0 { // their records keep the breaks
		o.Sources.Breaks = h.breaks
	}
	for _, b := range slices.Backward(h.backups) {
		if h.IntN(3) > 0 {
			o.Sources.Sources = append(o.Sources.Sources, b.Source)
			o.content[b.Name] = b.writes
			o.committed = lists.AppendNew(o.committed, b.writes...)
		}
	}
	// Terms and revisions have to be enough where raft's rules were kept. Only entries show every fork.
	hasEntries := h.hasForked || h.IntN(2) == 0
	intact := h.IntN(4)
	for i, disk := range h.disks {
		o.addDisk(o.Hosts[i], disk, h.IntN(3), i == intact)
		if hasEntries {
			o.Hosts[i].WALEntries = disk.wal
		}
	}
	for _, name := range diagnose.Judge(o.Facts).Salvageable {
		host := o.Host(name)
		host.Salvage = &facts.Salvage{IsPartial: !host.Data.LogReadable}
		if host.Data.LogReadable {
			o.addSalvage(host, h.disks[slices.Index(o.Hosts, host)])
		}
	}
	return o
}

const (
	losesAll = iota
	losesDatabase
	losesRaftSnapshot // etcd cannot start, but the database and the WAL are readable
)

func (o *modelOutage) addDisk(host *facts.Host, disk modelDisk, fault int, isIntact bool) {
	d, stored := host.Data, disk.listWrites(disk.applied)
	setProgress(d, uint64(disk.applied), revisionOf(stored))
	d.Term, d.Index, d.Commit = disk.last().Term, disk.last().Index, uint64(disk.commit)
	d.KeysHash = fmt.Sprint(stored)
	d.Ahead = int64(len(disk.listWrites(len(disk.wal))) - len(stored))
	d.LastWrite, d.WriteTerm = 0, 0
	for _, e := range disk.wal {
		if e.IsWrite {
			d.LastWrite, d.WriteTerm = e.Index, e.Term
		}
	}
	switch {
	case isIntact: // a recovery applies its WAL
		o.content[host.Name] = disk.listWrites(len(disk.wal))
	case fault == losesAll:
		host.NoData, host.Data = true, nil
		return
	case fault == losesDatabase:
		damage(d)
		d.Ahead, d.Applied, d.Revision, d.KeysHash = -1, 0, 0, ""
	case fault == losesRaftSnapshot:
		d.Problem = "the raft snapshot is damaged"
		o.content[host.Name] = stored
	}
	o.committed = lists.AppendNew(o.committed, disk.listWrites(disk.commit)...)
}

func (o *modelOutage) addSalvage(host *facts.Host, disk modelDisk) {
	writes := disk.listWrites(len(disk.wal))
	s := host.ForeseeSalvage()
	s.Title, s.ClusterID, s.Revision = "the salvaged data of "+host.Name, "c1", revisionOf(writes)
	s.Begin, s.End = now, now
	s.Playbook, s.Vars = "restore-v3", []string{"salvage=" + host.Name}
	o.Sources.Sources = append(o.Sources.Sources, s)
	o.content[host.Name] = writes
}

// listLost returns the committed writes that a source lacks.
func (o *modelOutage) listLost(source string) []uint32 {
	return lists.Filter(o.committed, func(w uint32) bool { return !slices.Contains(o.content[source], w) })
}

// findBetter returns a source that has a committed write which this source lacks; "" if there is none.
func (o *modelOutage) findBetter(source string) string {
	for name, writes := range o.content {
		if slices.ContainsFunc(o.listLost(source), func(w uint32) bool { return slices.Contains(writes, w) }) {
			return name
		}
	}
	return ""
}

func nameModelSource(r diagnose.Remedy) string {
	if r.Source != nil {
		return r.Source.Name
	}
	return r.Host
}

// TestChoiceOfSourceInModel judges outages after made-up histories with elections, forks, rollbacks and returns.
func TestChoiceOfSourceInModel(t *testing.T) {
	seen := map[string]int{}
	seeds := []uint64{2965, 10874, 12631} // rare forks, whose loss a difference of indexes or revisions would count too low
	for seed := range *modelSeeds {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		h := newModelHistory(seed)
		o := newModelOutage(h)
		found := diagnose.Judge(o.Facts).Findings
		f := found[slices.IndexFunc(found, func(f *diagnose.Finding) bool { return f.Code == "unreachable" })]
		outcome, mistake := o.grade(h, f)
		if mistake != "" {
			t.Fatalf("seed %d: %s\nsources: %v\ndisks: %v\nbreaks: %v\n%s", seed, mistake, o.content, h.disks, o.Sources.Breaks, listDecisions(judge(o.Facts)))
		}
		seen[outcome]++
	}
	t.Log(seen)
	for _, outcome := range []string{"counted", "uncounted", "unknown", "diverged"} {
		if seen[outcome] < 20 {
			t.Errorf("only %d outages ended as %s", seen[outcome], outcome)
		}
	}
}

func (o *modelOutage) grade(h *modelHistory, f *diagnose.Finding) (outcome, mistake string) {
	for _, r := range f.Remedies {
		name := nameModelSource(r)
		if lost := o.listLost(name); !r.IsLossUncounted && r.LostRevisions < int64(len(lost)) {
			return "", fmt.Sprintf("%s is said to lose %d revisions, but loses the writes %v", name, r.LostRevisions, lost)
		}
	}
	chosen := lists.Find(f.Remedies, func(r diagnose.Remedy) bool { return !r.Manual })
	isDiverged := slices.ContainsFunc(f.Conflicts, func(c diagnose.SourceConflict) bool { return c.Relation == sources.Diverged })
	hasEntries := o.Hosts[0].WALEntries != nil
	switch {
	case len(o.content) == 0:
		return "no source", ""
	case isDiverged && !h.hasForked:
		return "", "sources of one history are called diverged"
	case isDiverged && (chosen != nil || len(f.Remedies) <= len(f.Conflicts)):
		return "", "diverged sources need one manual command each"
	case len(f.Conflicts) > 0 && hasEntries && o.isProvablyOrdered(h):
		return "", "a source provably contains all others, but " + f.Conflicts[0].Why
	case isDiverged:
		return "diverged", ""
	case chosen == nil:
		return "", "no source is chosen"
	case len(f.Conflicts) > 0:
		return "unknown", ""
	case o.findBetter(nameModelSource(*chosen)) != "":
		return "", nameModelSource(*chosen) + " is chosen without naming " + o.findBetter(nameModelSource(*chosen))
	case chosen.IsLossUncounted:
		return "uncounted", ""
	}
	return "counted", ""
}

// isProvablyOrdered reports whether one source has all writes of the others, and the facts can show it. A backup has no
// entries, so it can be placed only in a history without forks, and not beside entries that may be uncommitted.
func (o *modelOutage) isProvablyOrdered(h *modelHistory) bool {
	var longest []uint32
	hasBackup := false
	for name, writes := range o.content {
		hasBackup = hasBackup || strings.HasPrefix(name, "backup")
		if len(writes) > len(longest) {
			longest = writes
		}
	}
	if !hasBackup && !h.hasForked {
		return true
	}
	for _, writes := range o.content {
		if !isPrefix(writes, longest) {
			return false
		}
	}
	hasUncommitted := slices.ContainsFunc(o.Sources.Sources, func(s sources.Source) bool { return s.WAL != nil && s.WAL.LastWrite > s.WAL.Commit })
	return !hasBackup || (!h.hasForked && !hasUncommitted)
}
