package runs

import (
	"context"
	"sync"

	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// postpone is engine.Hands.Afterwards.
func (x *taskRun) postpone(inform func(context.Context)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.postponed = append(x.postponed, func(ctx context.Context) {
		defer evaluate.OnPanic(x.t, x.address, x.warnOfPanic)
		inform(ctx)
	})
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
