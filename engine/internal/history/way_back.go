package history

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// WayBackLine records how far a run has taken its way back. See next/way_back.go.
type WayBackLine struct {
	T     string       `json:"t"` // "back"
	Task  string       `json:"task"`
	State WayBackState `json:"state"`
	Phase string       `json:"phase,omitempty"` // the key of the phase with which it has begun
	// FailedAbort is the number of the process that wrote the line, if that was an abort whose way back failed.
	FailedAbort int       `json:"failed_abort,omitempty"`
	At          time.Time `json:"at"`
}

// WayBackState is how far a way back has come.
type WayBackState string

const (
	// WayBackUnused means that no change of the way back remains. Its tasks count as not run.
	WayBackUnused WayBackState = ""
	// WayBackBegun means that it has made changes which its own rescue can undo.
	WayBackBegun WayBackState = "begun"
	// WayBackCommitted means that the run can no longer go forward.
	WayBackCommitted WayBackState = "committed"
	// WayBackDone means that the run only remains to be closed.
	WayBackDone WayBackState = "done"
)

// IsUnfinished reports whether the way back has to be finished before anything else is done.
func (l WayBackLine) IsUnfinished() bool {
	return l.State == WayBackBegun || l.State == WayBackCommitted
}

// addWayBack notes a new state of the way back.
func (f *State) addWayBack(l WayBackLine) {
	f.WayBack = l
	if l.State != WayBackUnused {
		return
	}
	tasks := []string{l.Task}
	deleteTasks(f.Done, tasks)
	deleteTasks(f.Open, tasks)
	deleteTasks(f.Loops, tasks)
	deleteTasks(f.traces, tasks)
	deleteTasks(f.begunAt, tasks)
	deleteTasks(f.Phases, tasks)
	deleteTasks(f.Failed, tasks)
	deleteTasks(f.earlier, tasks)
	deleteTasks(f.Answers, tasks)
	f.ageCleanups(tasks, 1)
	f.Order = slices.DeleteFunc(f.Order, func(address string) bool { return evaluate.BelongsTo(address, tasks) })
}

// ServesOldCluster reports whether c is the cluster that the run has replaced, and has a quorum again.
func (f *State) ServesOldCluster(c *world.Cluster) bool {
	_, serves := SeenMembers(c)
	return f.Replaced && serves && f.IsOldCluster(c)
}

// IsOldCluster reports whether c is the cluster that the run began with. A recovery keeps its ID, but none of its members.
func (f *State) IsOldCluster(c *world.Cluster) bool {
	isListed := func(id string) bool { return c.Member(id) != nil }
	return c.ID == f.Began && (len(f.beganWith) == 0 || slices.ContainsFunc(f.beganWith, isListed))
}

// HasWayBackFailed reports whether this process is an abort whose way back has failed.
func (f *State) HasWayBackFailed() bool { return f.WayBack.FailedAbort == f.ProcessCount }

// HasEntered reports whether the run has begun the phase with this key.
func (f *State) HasEntered(key string) bool {
	state := f.Phases[key].State
	return state != "" && state != PhaseSkipped
}
