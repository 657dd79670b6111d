package gather

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// RecentRuns is the runs of this machine that are at work or were interrupted, of all clusters.
type RecentRuns struct {
	going       []string
	interrupted map[string]*runs.Record
}

// ReadRecentRuns reads them from a state folder, which may be "".
func ReadRecentRuns(stateDir string) *RecentRuns {
	if stateDir == "" {
		return &RecentRuns{}
	}
	going, _ := runs.FindGoing(stateDir) // a folder that cannot be read shows no runs
	return &RecentRuns{going, runs.FindAllInterrupted(stateDir)}
}

// mayHave reports whether the cluster has a recent run; true if r is nil.
func (r *RecentRuns) mayHave(cluster string) bool {
	if r == nil {
		return true
	}
	_, has := r.interrupted[cluster]
	return has
}

// readRuns returns the runs that are at work on the cluster, the last one if it was interrupted, and those
// that have masked a unit or restored data.
func readRuns(l engine.Look, hosts []*facts.Host, working *runs.Holder, recent *RecentRuns) (found []facts.Run) {
	if working != nil {
		found = append(found, facts.Run{ID: working.RunID, Going: true, By: working.String()})
	}
	if l.StateDir == "" {
		return found
	}
	if recent == nil {
		recent = ReadRecentRuns(l.StateDir)
	}
	ids := slices.Clone(recent.going)
	if r := recent.interrupted[l.Cluster.Name]; r != nil {
		ids = append(ids, r.Identity.ID)
	}
	for _, h := range hosts {
		ids = append(ids, h.HeldBy, h.RestoredBy)
	}
	for _, id := range lists.Without(lists.Union(ids), "") {
		isListed := working != nil && id == working.RunID
		r, err := runs.OpenRun(l.StateDir, id)
		if err != nil || r.Apart || r.Cluster != l.Cluster.Name || isListed {
			continue
		}
		if r.TakenOverBy != nil && r.TakenOverBy.IsCopy { // only its note is current
			continue
		}
		found = append(found, facts.Run{
			ID: id, Playbook: r.Playbook.Name, Going: r.State == runs.RunGoing, Succeeded: r.State == runs.RunOK, ClusterID: r.ClusterID, PeerURLs: r.PeerURLs,
			Open:    slices.Contains([]runs.RunState{runs.RunFailed, runs.RunStopped, runs.RunUnknown, runs.RunRefused}, r.State),
			UsesV2:  usesV2(r),
			Hosts:   listWorkedHosts(r, l.Cluster),
			Rejoins: r.HasTrueVariable("rejoin"),
		})
	}
	return found
}

// listWorkedHosts returns facts.Run.Hosts.
func listWorkedHosts(r *runs.Record, c engine.Cluster) (hosts []string) {
	if r.State == runs.RunOK || r.State == runs.RunAborted {
		return nil
	}
	for _, t := range r.History {
		if t.Effect == engine.Change || t.Effect == engine.Destroy {
			hosts = append(hosts, t.Host)
		}
	}
	for _, in := range r.Inputs {
		for _, v := range cty.DeepValues(in.Value) {
			if v.Type() == cty.String && v.IsKnown() && !v.IsNull() && !v.IsMarked() && in.Source != "default" {
				hosts = append(hosts, v.AsString())
			}
		}
	}
	return lists.Filter(lists.Union(hosts), func(host string) bool { return c.PeerURLs[host] != nil })
}

func usesV2(r *runs.Record) bool {
	return slices.ContainsFunc(r.Tasks, func(t runs.RecordedTask) bool { return strings.HasPrefix(t.Type, "etcd2_") })
}
