package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// A timeout that an operator or a site has set limits the whole task. A default cannot know the size of the database,
// so for a task with an engine.Watcher it only limits the time without progress.

// watchInterval is the pause before each call of a Watcher. Most tasks end before the first call.
const watchInterval = 2 * time.Second

// withTimeout runs the task within its timeout, retries included. A call and a question have
// no default timeout.
func (x *taskRun) withTimeout(ctx context.Context) (cty.Value, error) {
	limit, ds := evaluate.Duration(x.t.Timeout, x.scope, x.t.Type.Timeout)
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	x.clock = &taskClock{Clock: evaluate.StartClock(limit)}
	tctx, stop := x.startClock(ctx)
	defer stop() // also after a panic
	v, err := x.runByRole(tctx)
	hasTimedOut := errors.Is(tctx.Err(), context.DeadlineExceeded)
	stop()
	switch {
	case err == nil || errors.Is(err, errAborted):
	case ctx.Err() != nil && !errors.Is(err, ErrState):
		return cty.NilVal, fmt.Errorf("%w: %w", ErrInterrupted, err)
	case hasTimedOut && outcome.StatusOf(err) == Failed && !errors.Is(err, ErrState):
		return cty.NilVal, x.explainTimeout(err)
	}
	return v, err
}

// startClock returns a context that ends when the task's time is over. Its Watcher has ended when stop returns.
func (x *taskRun) startClock(ctx context.Context) (_ context.Context, stop func()) {
	if x.t.Timeout == nil && x.t.Type.Role != engine.Plain {
		return context.WithCancel(ctx)
	}
	watch := x.t.Type.NewWatcher(x.plain)
	ctx, cancel := x.clock.Bind(ctx)
	if watch == nil {
		return ctx, cancel
	}
	beside := *x // the task goes on changing its own fields
	var watching sync.WaitGroup
	watching.Go(func() { beside.followProgress(ctx, watch) })
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

// followProgress calls the Watcher until ctx ends.
func (x *taskRun) followProgress(ctx context.Context, watch engine.Watcher) {
	defer evaluate.OnPanic(x.t, x.address, x.warnOfPanic)
	for engine.Sleep(ctx, watchInterval) {
		host, err := x.connectHost(ctx)
		if err != nil {
			continue // the task reports it
		}
		seen := watch(conn.Afresh(ctx), x.readOnlyLook(host))
		if ctx.Err() != nil {
			return // the look was cut short
		}
		x.clock.note(seen)
		if seen.Advanced {
			x.extend(0)
		}
		if seen.Text != "" {
			x.emit(x.newEvent(TaskProgress, func(e *Event) { e.Message, e.Done, e.Total = seen.Text, seen.Done, seen.Total }))
		}
	}
}

// extend is engine.Look.Extend. The whole timeout is left for what follows that work.
func (x *taskRun) extend(d time.Duration) {
	if x.clock != nil && x.mayTakeLonger() {
		x.clock.RestartAfter(d)
	}
}

// mayTakeLonger reports whether progress postpones the timeout. An operator who has stopped the run waits for its
// rollback, but not for the rest of a transfer.
func (x *taskRun) mayTakeLonger() bool {
	isStopped := x.stopping() && !x.rollsBack()
	return evaluate.HasDefaultTimeout(x.t) && !isStopped
}

// say shows what the task waits for, unless its Watcher shows that with figures.
func (x *taskRun) say(message string) {
	if x.clock == nil || x.clock.lastSeen().Text == "" {
		x.emit(x.newEvent(TaskProgress, func(e *Event) { e.Message = message }))
	}
}

// explainTimeout adds to the error of a task what its Watcher has seen last.
func (x *taskRun) explainTimeout(err error) error {
	limit, seen := x.clock.Limit.Round(time.Millisecond), x.clock.lastSeen()
	total := x.clock.Total()
	if seen.Text == "" {
		return fmt.Errorf("timed out after %s: %w", total, err)
	}
	text := fmt.Sprintf("timed out after %s: %s. %s", total, seen.Text, seen.Remedy)
	switch {
	case x.mayTakeLonger():
		text = fmt.Sprintf("timed out after %s without progress: %s. %s", limit, seen.Text, seen.Remedy)
	case seen.Remedy == "" && !evaluate.HasDefaultTimeout(x.t):
		text += "A timeout that you set limits the total time, while the default waits as long as there is progress."
	}
	return fmt.Errorf("%s In the end, %w", strings.TrimSpace(text), err)
}

// taskClock is the time that a task has left, with what its Watcher has seen last.
type taskClock struct {
	*evaluate.Clock

	mu   sync.Mutex
	seen engine.Headway
}

func (c *taskClock) note(seen engine.Headway) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = seen
}

func (c *taskClock) lastSeen() engine.Headway {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}
