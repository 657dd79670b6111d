package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/hooks"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// This file connects a process with package hooks. hook_run.go does that for one task.

// openHooks sets r.hooks, and records if this process skips them.
func (r *runner) openHooks(inv Invocation) error {
	r.hooks = hooks.New(runForHooks{r}, hooks.Process{
		Program: r.program, Identity: r.env.Identity, Began: r.began, Now: r.now,
		Aborts: r.aborting, SkipsHooks: inv.SkipHooks, InventoryChanged: r.edits.Inventory,
	})
	if !inv.SkipHooks {
		return nil
	}
	return r.recordOverride("hooks are skipped")
}

// endHooks follows the last task of this process. cause is why the walk has ended; nil after a success.
func (r *runner) endHooks(ctx context.Context, cause error) error {
	if !r.hooks.HasOpenPairs() {
		return nil
	}
	status := string(outcome.StatusOf(cause))
	wasAborted := r.state.End != nil && r.state.End.State == RunAborted
	if wasAborted || errors.Is(cause, errAborted) {
		status = string(RunAborted)
	}
	return r.hooks.End(ctx, hooks.Ending{
		Status: status, HasSucceeded: cause == nil, IsEffectUnknown: errors.Is(cause, ErrUnknownEffect), IsHalted: r.isHalted(ctx, cause),
	})
}

// finishClosedRun runs the after tasks that a run has left when it ended, or gives them up if hooks are
// skipped. The run then ends again as it did before.
func (r *runner) finishClosedRun(ctx context.Context, skipsHooks bool) Outcome {
	r.emit(Event{Kind: RunStart, Message: r.program.Name})
	r.resurvey(ctx, engine.SkipSilentIfQuorum)
	var err error
	if skipsHooks {
		err = r.hooks.GiveUp()
	} else {
		err = r.endHooks(ctx, nil)
	}
	end := *r.state.End
	end.Exposed, end.Outage, end.At = 0, 0, r.env.now()
	err = cmp.Or(err, r.record(end))
	o := Outcome{RunID: r.env.Identity.ID, LeftHooks: r.hooks.Report(false, true)}
	if err == nil && len(o.LeftHooks) > 0 {
		err = fmt.Errorf("the after tasks of %s are not done", o.LeftHooks[0])
	}
	o.Status, o.Err = outcome.StatusOf(err), err
	if err != nil {
		o.Failure = r.newHookFailure(err)
	}
	r.emit(Event{Kind: Summary, Status: o.Status, Elapsed: end.At.Sub(r.began), Exposed: r.watch.Exposure.End(end.At), Blind: r.watch.Exposure.Blind, Failure: o.Failure})
	return o
}

// newHookFailure is for a run that is closed, but for its hooks.
func (r *runner) newHookFailure(err error) *Failure {
	return &Failure{Cause: r.scrub.String(prose.OneLine(err.Error())), GoOn: advice.Command("resume", r.env.Identity.ID)}
}

// runForHooks is hooks.Run.
type runForHooks struct{ r *runner }

func (h runForHooks) Inspect(read func(*history.State)) {
	h.r.mu.Lock()
	defer h.r.mu.Unlock()
	read(h.r.state)
}

func (h runForHooks) Record(line history.HookLine) error { return h.r.record(line) }

func (h runForHooks) Emit(e Event) { h.r.emit(e) }

func (h runForHooks) Survey(ctx context.Context) world.Cluster { return h.r.surveyQuietly(ctx) }

func (h runForHooks) LeftAs(host string) hooks.MemberState {
	h.r.mu.Lock()
	defer h.r.mu.Unlock()
	switch {
	case h.r.watch.HasStopped(host) && !evaluate.HasHealthyVoter(&h.r.world.Cluster, host):
		return hooks.KeptStopped
	case h.r.watch.HasStarted(host):
		return hooks.Started
	}
	return hooks.Untouched
}

func (h runForHooks) AwaitDependents(ctx context.Context, host string) {
	h.r.awaitServers(ctx, func() []string { return []string{host} })
}

func (h runForHooks) Do(ctx context.Context, step hooks.Step) (err error) {
	t := step.Task
	p := &runPhase{runWalk: &runWalk{runner: h.r, program: step.Program, prefix: step.Prefix}, ph: &engine.Phase{}, effects: newPhaseEffects()}
	switch step.Action {
	case next.Restore:
		err = p.restoreResults(ctx, t, step.Scope)
	case next.Skip:
		step.Scope.Tasks[t.Name] = evaluate.SkippedResults(t)
		err = p.newTaskRun(t, step.Prefix+"task."+t.Name, engine.InPhase, nil).skipTask()
	default:
		err = p.runTask(ctx, t, engine.InPhase, step.Scope)
	}
	if err == nil || outcome.EndsProcess(err) {
		return err
	}
	if te, ok := errors.AsType[*taskError](err); ok {
		return fmt.Errorf("%s: %s", te.address[len(CallPath(te.address)):], te.cause())
	}
	return errors.New(prose.OneLine(err.Error()))
}
