package runs

import (
	"context"
	"errors"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A rescue undoes one phase, which then begins again. A restore cannot be undone like that: it spans several
// phases, and once the old cluster takes writes again, the operator's consent no longer covers what would be
// lost. So a rescue may call one playbook as the way back. That playbook runs if its phase or any later phase
// fails or is aborted, after the ordinary rescue.
//
// The called playbook decides whether to go back. The run journal records how far it has come, before each step:
//
//   - While it only reads, it may refuse or find nothing to do. A resume then goes forward.
//   - If its first phase with changes has a rescue, it may still refuse there. Once that rescue is complete,
//     a resume goes forward too. If somebody starts the old cluster during that phase, the way back begins again.
//   - From any other phase with changes on, both resume and abort finish the way back.
//   - When it is done, the run can only be closed.

// errWentBack ends a resumed run that has finished its way back.
var errWentBack = errors.New("the run had failed, and has now finished its rollback")

// wayBackWalk is shared by the phases of a way back.
type wayBackWalk struct {
	address   string
	isRescued bool // the rescue of the phase that failed last was complete
}

// resumeWayBack is called before the phase that has the way back. It returns nil if the run may go forward.
func (w *runWalk) resumeWayBack(ctx context.Context, s *engine.Scope) error {
	if err := w.forgetOutdatedWayBack(); err != nil {
		return err
	}
	past := w.state.WayBack
	t, _ := evaluate.FindWayBack(w.program)
	switch {
	case past.State == history.WayBackDone && w.closes():
		return errAborted
	case past.State == history.WayBackDone:
		return refuseAfterWayBack(w.env.Identity.ID)
	case !past.IsUnfinished() || past.Task != w.prefix+"task."+t.Name:
		return w.refuseOldCluster()
	case w.closes():
		return w.goBack(ctx, s, errAborted)
	}
	err := w.runWayBack(ctx, s, errWentBack)
	switch {
	case err == nil:
		return errWentBack
	case w.state.WayBack.State == history.WayBackUnused:
		return nil
	}
	return err
}

func (w *runWalk) forgetOutdatedWayBack() error {
	w.mu.Lock()
	isOutdated := w.state.IsWayBackOutdated(&w.world.Cluster)
	w.mu.Unlock()
	if !isOutdated {
		return nil
	}
	past := w.state.WayBack
	return w.recordWayBack(history.WayBackLine{Task: past.Task, State: history.WayBackUnused, FailedAbort: past.FailedAbort})
}

// refuseAfterWayBack is the error of a resume after the way back.
func refuseAfterWayBack(run string) error {
	return outcome.Errorf(ErrDrift, "run %s has failed and was rolled back, so it cannot be resumed. Close it with %s, fix the cause, and start a new run",
		run, advice.Inline("abort", run))
}

// refuseOldCluster refuses a resume if the cluster that the run has replaced serves again: somebody else has gone back.
func (w *runWalk) refuseOldCluster() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.state.ServesOldCluster(&w.world.Cluster) || w.aborting {
		return nil
	}
	return outcome.Errorf(ErrDrift, "the old cluster %s serves again, so this run cannot be resumed. Close it with %s, and start a new run",
		w.state.Began, advice.Inline("abort", w.env.Identity.ID))
}

// mayGoBack reports whether the way back is tried after a phase has ended with err. It is not tried after
// Ctrl-C, because the operator can still choose between resume and abort. Unlike a rescue, it is tried after an
// unknown effect, because it reads the hosts and does not rely on the results of tasks.
func (w *runWalk) mayGoBack(ctx context.Context, err error) bool {
	t, phase := evaluate.FindWayBack(w.program)
	switch {
	case t == nil, w.back != nil, w.inHook(), !w.state.HasEntered(w.phaseKey(phase)):
		return false
	case w.state.WayBack.State != history.WayBackUnused: // a called playbook has taken its own
		return false
	case ctx.Err() != nil, errors.Is(err, ErrInterrupted), errors.Is(err, ErrState), errors.Is(err, errPaused):
		return false
	case errors.Is(err, errConflict), errors.Is(err, errOtherPlaybook), driftFindings(err) != nil:
		return false
	}
	return !w.lostLease(ctx, err)
}

// goBack takes the way back after cause, and returns the error that the walk ends with.
func (w *runWalk) goBack(ctx context.Context, s *engine.Scope, cause error) error {
	followsFailedAbort := w.state.WayBack.FailedAbort == w.state.ProcessCount-1
	err := w.runWayBack(ctx, s, cause)
	switch {
	case errors.Is(err, ErrState), errors.Is(err, ErrInterrupted):
		return err
	case !w.closes():
		return cause
	case w.state.WayBack.State == history.WayBackDone:
		return errAborted
	case err == nil:
		return cause
	case followsFailedAbort:
		w.owing = append(w.owing, w.state.WayBack.Task)
		return errAborted
	}
	return w.keepOpen(err)
}

// keepOpen ends an abort whose way back has failed with err. Closing the run would take away the way forward.
func (w *runWalk) keepOpen(err error) error {
	l := w.state.WayBack
	l.FailedAbort = w.state.ProcessCount
	if err := w.recordWayBack(l); err != nil {
		return err
	}
	w.warn(engine.Diagnostic{
		Severity: engine.Warning, Summary: "The run stays open",
		Detail: "The rollback has failed, so the run was not closed. A second " + advice.Inline("abort", w.env.Identity.ID) +
			" tries the rollback again, and closes the run even if that fails.",
	})
	return err
}

// runWayBack runs or continues the called playbook, and records how far it has come.
func (w *runWalk) runWayBack(ctx context.Context, s *engine.Scope, cause error) error {
	t, phase := evaluate.FindWayBack(w.program)
	back := &wayBackWalk{address: w.prefix + "task." + t.Name}
	unused := history.WayBackLine{Task: back.address, State: history.WayBackUnused}
	if w.state.WayBack.IsUnfinished() {
		t = evaluate.Unconditional(t)
	} else if err := w.recordWayBack(unused); err != nil { // what a killed process has read is out of date
		return err
	}
	p := &runPhase{
		runWalk: &runWalk{runner: w.runner, program: w.program, prefix: w.prefix, back: back},
		ph:      w.program.Phases[phase], key: w.phaseKey(phase), effects: newPhaseEffects(),
	}
	task, text := describeCause(cause)
	undone := w.undone
	err := p.runTask(ctx, t, engine.InRescue, evaluate.ScopeOfWayBack(p.ph, s, cty.StringVal(task), cty.StringVal(w.scrub.String(text))))
	w.undone = undone // these are about the phase that has failed first

	state := w.state.WayBack.State
	isWithdrawn := err != nil && state == history.WayBackBegun && back.isRescued
	switch {
	case state == history.WayBackUnused, isWithdrawn:
		if err := w.recordWayBack(unused); err != nil {
			return err
		}
	case err == nil:
		return w.recordWayBack(history.WayBackLine{Task: back.address, State: history.WayBackDone})
	}
	return err
}

// describeCause returns the attributes of error in a rescue.
func describeCause(cause error) (task, message string) {
	if te, ok := errors.AsType[*taskError](cause); ok {
		return te.address, te.cause()
	}
	return "", prose.OneLine(cause.Error())
}

// advanceWayBack records how far the way back comes with this phase, before its tasks run.
func (p *runPhase) advanceWayBack() error {
	if p.back == nil || !slices.ContainsFunc(p.ph.Tasks, evaluate.TaskMayChange) {
		return nil
	}
	p.back.isRescued = false
	past := p.state.WayBack
	switch {
	case past.State == history.WayBackCommitted, past.Phase == p.key:
		return nil
	case past.State == history.WayBackUnused && len(p.ph.Rescue) > 0:
		return p.recordWayBack(history.WayBackLine{Task: p.back.address, State: history.WayBackBegun, Phase: p.key})
	}
	return p.recordWayBack(history.WayBackLine{Task: p.back.address, State: history.WayBackCommitted})
}

func (r *runner) recordWayBack(l history.WayBackLine) error {
	l.T, l.At = "back", r.env.now()
	return r.record(l)
}

// adviseOnWayBack corrects how to go on, if the run has turned back.
func (r *runner) adviseOnWayBack(f *Failure) {
	switch l := r.state.WayBack; {
	case l.State == history.WayBackDone:
		f.WayBack, f.GoOn = "done", advice.Command("abort", r.env.Identity.ID)
		f.Owing = nil
	case l.IsUnfinished():
		f.WayBack, f.GoOn = "unfinished", advice.Command("resume", r.env.Identity.ID)
	}
}
