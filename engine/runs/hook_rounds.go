package runs

import (
	"context"
	"sync"
)

// Rounds of a task that run at the same time make their changes only when the before tasks of all have
// succeeded. Otherwise a restore would stop two members, and then fail for the hook of the third.

// roundGroups has, by the address of their task, the rounds that have not come to their change.
type roundGroups struct {
	mu   sync.Mutex
	open map[string]*roundGroup
}

type roundGroup struct {
	unready int
	ready   chan struct{} // closed when unready is zero
	err     error         // of the first hook that has failed
}

// groupedRound is one round in its group.
type groupedRound struct {
	groups *roundGroups
	task   string
	group  *roundGroup
	isDone bool // with its hooks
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

// finishHooks says that the others need not wait for this round any more. err is that of its hooks.
func (r *groupedRound) finishHooks(err error) {
	r.groups.mu.Lock()
	defer r.groups.mu.Unlock()
	if r.isDone {
		return
	}
	r.isDone = true
	if r.group.err == nil {
		r.group.err = err
	}
	r.group.unready--
	if r.group.unready == 0 {
		delete(r.groups.open, r.task)
		close(r.group.ready)
	}
}

// awaitOthers waits until all rounds of the group are done with their hooks, and returns the first error.
func (r *groupedRound) awaitOthers(ctx context.Context) error {
	select {
	case <-r.group.ready:
		return r.group.err
	case <-ctx.Done():
		return ErrInterrupted
	}
}
