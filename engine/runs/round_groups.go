package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/etcdplay/etcdplay/engine"
)

// Rounds of a task that run at the same time make their changes only when the before tasks of all have
// succeeded. Otherwise a restore would stop two members, and then fail for the hook of the third. The rounds of a
// type that is Together wait for each other once more, behind their guards.

// roundGroups has, by the address of their task, the rounds that have not come to their change.
type roundGroups struct {
	mu   sync.Mutex
	open map[string]*roundGroup
}

type roundGroup struct {
	unready   int
	ready     chan struct{} // closed when unready is zero
	err       error         // of the first round that has failed
	isPrinted atomic.Bool   // a round prints the error that the others are likely to get too
}

// groupedRound is one round in its group.
type groupedRound struct {
	groups     *roundGroups
	task       string
	group      *roundGroup
	hasArrived bool
}

func (gs *roundGroups) join(task string) *groupedRound {
	gs.mu.Lock()
	defer gs.mu.Unlock()
	if gs.open == nil {
		gs.open = map[string]*roundGroup{}
	}
	if gs.open[task] == nil {
		gs.open[task] = &roundGroup{ready: make(chan struct{})}
	}
	gs.open[task].unready++
	return &groupedRound{groups: gs, task: task, group: gs.open[task]}
}

// arrive says that the others need not wait for this round any more. err is why it makes no change.
// Only the first call counts, and r may be nil.
func (r *groupedRound) arrive(err error) {
	if r == nil {
		return
	}
	r.groups.mu.Lock()
	defer r.groups.mu.Unlock()
	if r.hasArrived {
		return
	}
	r.hasArrived = true
	r.group.err = cmp.Or(r.group.err, err)
	r.group.unready--
	if r.group.unready == 0 {
		delete(r.groups.open, r.task)
		close(r.group.ready)
	}
}

// fail is arrive for an error that the other rounds are likely to get too, such as that of a hook. It returns the
// round's error. Of the rounds that fail in this way, only the first prints its error.
func (r *groupedRound) fail(err error) error {
	r.arrive(err)
	if r != nil && r.group.isPrinted.Swap(true) {
		return leaveToOthers(err)
	}
	return err
}

// awaitOthers arrives, waits until all rounds of the group have arrived, and returns the first error.
func (r *groupedRound) awaitOthers(ctx context.Context) error {
	r.arrive(nil)
	select {
	case <-r.group.ready:
		return leaveToOthers(r.group.err)
	case <-ctx.Done():
		return ErrInterrupted
	}
}

// groupGuards returns a place in one group for each of a task's rounds. All are nil if the rounds do not wait for each
// other's guards.
func groupGuards(t *engine.Task, rounds, width int) []*groupedRound {
	all := make([]*groupedRound, rounds)
	if !t.Type.Together || t.KeepGoing || width < rounds {
		return all
	}
	groups := &roundGroups{}
	for i := range all {
		all[i] = groups.join(t.Name)
	}
	return all
}

var errNotStarted = fmt.Errorf("not started, because %w", engine.ErrOthers)

// leaveToOthers marks an error that another round prints. An interruption is no consequence of another round's failure.
func leaveToOthers(err error) error {
	if err == nil || errors.Is(err, ErrInterrupted) {
		return err
	}
	return engine.Tag(err, errNotStarted)
}

// awaitGuards waits until the other rounds have passed their guards, or have ended without an error.
func (x *taskRun) awaitGuards(ctx context.Context) error {
	if x.guarded == nil {
		return nil
	}
	resume := x.clock.Pause() // the other rounds have their own timeouts
	err := x.guarded.awaitOthers(ctx)
	resume()
	if err != nil { // that round reports its error
		return errNotStarted
	}
	return x.env.Lease.Check(ctx)
}
