package runs

import (
	"context"
	"errors"
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A change whose guard has agreed returns hooksDue instead of being made, if before tasks have to run. They run outside
// the time of its task. Then the task observes and asks its guard again, since time has passed.

// hooksDue says that before tasks have to run. host is that of the member which the change interrupts, if any.
type hooksDue struct{ host string }

func (*hooksDue) Error() string { return "hooks have to run first" }

func isHooksDue(err error) bool {
	_, due := errors.AsType[*hooksDue](err)
	return due
}

func (w *runWalk) inHook() bool { return IsHook(w.prefix) }

func (w *runWalk) runsHooks() bool { return len(w.runner.program.Hooks) > 0 && !w.inHook() }

// stopped returns the channel that is closed when the operator stops the walk. A hook is always finished.
func (w *runWalk) stopped() <-chan struct{} {
	if w.inHook() {
		return nil
	}
	return w.stop
}

// stopping reports whether the operator has stopped the walk.
func (w *runWalk) stopping() bool {
	select {
	case <-w.stopped():
		return true
	default:
		return false
	}
}

// checkHooks returns hooksDue unless all before tasks for the change have run.
func (x *taskRun) checkHooks(v world.Verdict) error {
	if x.round == nil || x.t.Type.Independent {
		return nil
	}
	x.mu.Lock()
	host := evaluate.FindInterrupted(x.runner.program, &x.world.Cluster, x.host, v)
	x.mu.Unlock()
	if x.hooked.IsReady(host) {
		x.round.arrive(nil)
		return nil
	}
	return &hooksDue{host}
}

// errBlockedByHook says that a task was not started, because a hook has failed.
var errBlockedByHook = errors.New("a hook has failed")

// withHooks runs the task, and the before tasks of hooks that it turns out to need.
func (x *taskRun) withHooks(ctx context.Context) (cty.Value, error) {
	if !x.runsHooks() {
		return x.withTimeout(ctx)
	}
	x.round, x.hooked = x.hookRounds.join(x.prefix+x.t.Name), x.hooks.NewChange(x.address)
	defer x.round.arrive(nil)
	defer x.hooked.Release()
	for {
		v, err := x.withTimeout(ctx)
		due, ok := errors.AsType[*hooksDue](err)
		if !ok || ctx.Err() != nil {
			return v, err
		}
		x.changed = false
		if err := x.hooked.Begin(ctx, due.host); err != nil {
			return cty.NilVal, engine.Tag(x.round.fail(x.blockedBy(ctx, err)), errBlockedByHook)
		}
		if err := x.round.awaitOthers(ctx); err != nil {
			return cty.NilVal, engine.Tag(err, errBlockedByHook)
		}
		if x.place == engine.InPhase && x.stopping() {
			return cty.NilVal, ErrInterrupted
		}
		x.began = x.env.now()
	}
}

// blockedBy returns the error of a task whose hook has failed.
func (x *taskRun) blockedBy(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	return fmt.Errorf("the task was not started, because %w. In an emergency, continue without hooks: %s", err, advice.Inline("resume", x.env.Identity.ID, "--skip-hooks"))
}

// endHooksOfServing ends the hooks of the members that serve after the task.
func (x *taskRun) endHooksOfServing(ctx context.Context) {
	if x.runsHooks() && x.t.Type.Role == engine.Plain && x.attempt > 0 {
		x.hooks.EndServing(ctx)
	}
}
