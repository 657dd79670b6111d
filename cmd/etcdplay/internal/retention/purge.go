package retention

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Purge is the removal of all that is older than a time. The caller calls Look for each of Clusters,
// removes what is Spare, and then calls RemoveRecords.
type Purge struct {
	// Clusters has the runs of each cluster, newest first. Those of another inventory are of another cluster.
	Clusters [][]*Run
	// Open has the runs that can be resumed, and Unreadable the IDs of those whose journal cannot be read.
	Open       []*Run
	Unreadable []string

	state  string
	before time.Time
	fleets map[string]fleetRun
}

// ReadPurge reads the state folder, for the removal of what has ended before a time.
func ReadPurge(state string, types []*engine.Type, before time.Time) (*Purge, error) {
	p := &Purge{state: state, before: before, fleets: map[string]fleetRun{}}
	all, err := runs.RunsNamed(state, "", 0)
	if err != nil {
		return nil, err
	}
	index := map[[2]string]int{}
	for _, named := range all {
		if !engine.IsRunID(named.Identity.ID) {
			continue
		}
		r, err := readRun(state, named.Identity.ID, types)
		if err != nil {
			p.Unreadable = append(p.Unreadable, named.Identity.ID)
			continue
		}
		if !r.isOver {
			p.Open = append(p.Open, r)
		}
		key := [2]string{r.Inventory, r.Cluster}
		if _, known := index[key]; !known {
			index[key], p.Clusters = len(p.Clusters), append(p.Clusters, nil)
		}
		p.Clusters[index[key]] = append(p.Clusters[index[key]], r)
	}
	entries, err := os.ReadDir(fleet.Folder(state, ""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, engine.Tag(err, runs.ErrState)
	}
	for _, e := range entries {
		if e.IsDir() && engine.IsRunID(e.Name()) {
			p.fleets[e.Name()] = readFleet(state, e.Name(), p.Open)
		}
	}
	return p, nil
}

// ReadRun returns a run that has ended, and the runs of its cluster as far as Look needs them: an unfinished run that
// uses what it has left, and for a snapshot the later runs of its playbook.
func ReadRun(state, id string, types []*engine.Type) (r *Run, cluster []*Run, err error) {
	if r, err = readRun(state, id, types); err != nil {
		return nil, nil, err
	}
	r.isOver = r.state == runs.RunOK || r.state == runs.RunAborted // its hooks need no old data
	if slices.ContainsFunc(r.Left, func(l *Leftover) bool { return l.IsSnapshot }) {
		if cluster, err = r.readSuccessors(state, types); err != nil {
			return nil, nil, err
		}
	}
	return r, append(cluster, r.withUser(state)...), nil
}

// ForeignRun is ReadRun for a run that another machine has the record of. It must have ended, or have been taken over.
func ForeignRun(state, id string) (r *Run, cluster []*Run) {
	r = &Run{ID: id, Ended: time.Now(), isOver: true}
	return r, r.withUser(state)
}

func (r *Run) withUser(state string) []*Run {
	if user := runs.FindUser(state, r.ID); user != "" {
		return []*Run{r, {ID: user, inputs: []string{r.ID}}}
	}
	return []*Run{r}
}

// readSuccessors returns the later runs of the same playbook on the same cluster, newest first.
func (r *Run) readSuccessors(state string, types []*engine.Type) (later []*Run, err error) {
	all, err := runs.RunsNamed(state, "", 0)
	if err != nil {
		return nil, err
	}
	for _, named := range all {
		if named.Identity.ID == r.ID {
			break
		}
		other, err := readRun(state, named.Identity.ID, types)
		if err == nil && other.Playbook == r.Playbook && other.Cluster == r.Cluster && other.Inventory == r.Inventory { // an unreadable run replaces none
			later = append(later, other)
		}
	}
	return later, nil
}

// IsOld reports whether a run is over, and has been since before the time.
func (p *Purge) IsOld(r *Run) bool {
	return r.isOver && r.Ended.Before(p.before) && !p.fleets[r.fleet].needsRuns
}

// ListRecords returns the runs whose records go once these leftovers are removed. The newest successful run of each
// playbook on each cluster stays: it says that an interrupted run before it is past, and how long tasks take.
func (p *Purge) ListRecords(removing []*Leftover) (old []*Run) {
	for _, cluster := range p.Clusters {
		hasOK := map[string]bool{}
		for _, r := range cluster {
			then := *r
			then.Left = slices.DeleteFunc(slices.Clone(r.Left), func(l *Leftover) bool { return slices.Contains(removing, l) })
			if r.state == runs.RunOK && !hasOK[r.Playbook] {
				hasOK[r.Playbook] = true
			} else if p.IsOld(r) && then.mayGo() {
				old = append(old, r)
			}
		}
	}
	return old
}

// ListFleets returns the IDs of the fleet runs that have something to remove.
func (p *Purge) ListFleets() (ids []string) {
	for id, f := range p.fleets {
		if began := engine.TimeOfID(id); began.Before(p.before) && f.written.Before(p.before) && (f.isOver() || len(f.spare) > 0) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// RemoveRecords removes those of ListRecords and ListFleets, and returns how many they are.
func (p *Purge) RemoveRecords() (ofRuns, ofFleets int, err error) {
	for _, id := range p.ListFleets() { // first, since the state of one may come from its runs
		if err := p.removeNoted(id, p.fleets[id].remove); err != nil {
			return 0, ofFleets, err
		}
		ofFleets++
	}
	for _, r := range p.ListRecords(nil) {
		if err := p.removeNoted(r.ID, func() error { return removeFolder(r.dir) }); err != nil {
			return ofRuns, ofFleets, err
		}
		ofRuns++
	}
	return ofRuns, ofFleets, nil
}

// removeNoted notes that a record is purged, and removes it. On a full disk the note may have to come second.
func (p *Purge) removeNoted(id string, remove func() error) error {
	noted := notePurged(p.state, id)
	err := remove()
	if noted != nil {
		noted = notePurged(p.state, id)
	}
	return engine.Tag(cmp.Or(err, noted), runs.ErrState)
}

// purgedFile is empty, so that it can be made on a full disk. Its time of modification is that in the
// newest ID whose record was purged.
func purgedFile(state string) string { return filepath.Join(state, "purged") }

func notePurged(state, id string) error {
	if MayBePurged(state, id) {
		return nil
	}
	if err := os.WriteFile(purgedFile(state), nil, 0o600); err != nil {
		return err
	}
	return os.Chtimes(purgedFile(state), time.Time{}, engine.TimeOfID(id))
}

// MayBePurged reports whether a run that has no record may have had one.
func MayBePurged(state, id string) bool {
	info, err := os.Lstat(purgedFile(state))
	return err == nil && !engine.TimeOfID(id).After(info.ModTime())
}
