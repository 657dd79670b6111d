package runs

import (
	"context"
	"sync"
)

// postpone is engine.Hands.Afterwards.
func (r *runner) postpone(inform func(context.Context)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.postponed = append(r.postponed, inform)
}

// runPostponed follows the last task. An operator who has stopped the run does not wait for it.
func (r *runner) runPostponed(ctx context.Context) {
	select {
	case <-r.stop:
		return
	default:
	}
	var all sync.WaitGroup
	for _, inform := range r.postponed {
		all.Go(func() { inform(ctx) })
	}
	all.Wait()
}
