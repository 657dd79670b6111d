package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// fail ends a phase whose tasks have stopped with err. It runs the cleanup where that is safe.
func (p *runPhase) fail(ctx context.Context, s *engine.Scope, err error) error {
	found := p.causeOf(ctx, err)
	cause := decide(p.runWalk, func(w next.Walk) next.Cause { return w.JudgeOpenChanges(p.ph, found) })
	if cause != found {
		err = withCause(err, cause)
	}
	d := decide(p.runWalk, func(w next.Walk) next.Decision { return w.AfterStop(p.ph, cause, p.triedOpen) })
	switch d.Action {
	case next.CleanUp:
		return cmp.Or(p.rescue(ctx, s, err), err)
	case next.LeaveCleanup:
		if p.aborting {
			p.noteSkipped(d.Reason, p.listCleanup(p.ph, s)...)
		}
	case next.Postpone:
		p.warn(d.Warning())
	case next.Withdraw:
		p.emitEnd(outcome.StatusOf(err))
		return cmp.Or(p.withdraw(), err)
	}
	p.emitEnd(outcome.StatusOf(err))
	return err
}

// rescue runs the cleanup of a phase whose tasks have stopped with cause. A task that fails is no error of it.
func (p *runPhase) rescue(ctx context.Context, s *engine.Scope, cause error) error {
	if err := p.recordState(history.PhaseRescuing, cause); err != nil {
		return err
	}
	if _, err := p.cleanUp(ctx, s, cause); err != nil {
		return err
	}
	staysDone := slices.ContainsFunc(p.ph.Tasks, func(t *engine.Task) bool { return t.StaysDone })
	hasUndone := len(readState(p.runner, (*history.State).ListUndone)) > 0
	if (p.closes() && !hasUndone) || staysDone {
		p.emitEnd(Failed) // nothing was taken back
	} else {
		p.emitEnd(Rescued)
	}
	return nil
}

// withdraw records that the phase is back at the failure before its present attempt.
func (p *runPhase) withdraw() error {
	failure := readState(p.runner, func(s *history.State) history.PhaseLine { return s.WithdrawalOf(p.key) })
	return p.recordState(history.PhaseFailed, recordedFailure(failure))
}

func recordedFailure(l history.PhaseLine) error {
	return &taskError{address: l.Task, err: errors.New(l.Message)}
}

// listAddresses returns the addresses of the phase's tasks, without those of its cleanup.
func (p *runPhase) listAddresses() []string {
	return lists.Map(p.ph.Tasks, func(t *engine.Task) string { return p.prefix + "task." + t.Name })
}

// completeResults adds to s the tasks that this process has not come to. An earlier process may have run them.
func (p *runPhase) completeResults(ctx context.Context, s *engine.Scope) error {
	for i, t := range p.allTasks() {
		_, hasResults := s.Tasks[t.Name]
		switch {
		case hasResults:
		case i < len(p.ph.Tasks) && readState(p.runner, func(f *history.State) bool { return f.WasReached(p.prefix + "task." + t.Name) }):
			if err := p.restoreResults(ctx, t, s); err != nil {
				return err
			}
		default:
			s.Tasks[t.Name] = readState(p.runner, func(f *history.State) cty.Value { return f.UnreachedResults(p.prefix, t) })
		}
	}
	return nil
}

// cleanUp runs rescue and always after cause. If one of these tasks fails, the others still
// run; only a lost journal, drift or the operator ends it. stuck is the error of a failed
// task that should have changed a member; nil if there is none.
func (p *runPhase) cleanUp(ctx context.Context, s *engine.Scope, cause error) (stuck, err error) {
	task, text := describeCause(cause)
	inner := s.With(func(s *engine.Scope) {
		s.Error = cty.ObjectVal(map[string]cty.Value{
			"task": cty.StringVal(task), "message": cty.StringVal(p.scrub.String(text)),
		})
	})
	if err := p.completeResults(ctx, s); err != nil {
		return nil, err
	}
	defer func() { p.incomplete = false }()
	for i, t := range slices.Concat(p.ph.Rescue, p.ph.Always) {
		if evaluate.IsWayBack(t) {
			continue // it follows the phase
		}
		place := engine.InRescue
		if i >= len(p.ph.Rescue) {
			place = engine.InAlways
		}
		err := p.runTask(ctx, t, place, inner)
		switch {
		case errors.Is(err, ErrState) || driftFindings(err) != nil:
			return nil, err
		case ctx.Err() != nil:
			return nil, fmt.Errorf("%w: %w", ErrInterrupted, ctx.Err())
		case err != nil && evaluate.TaskMayChange(t):
			p.incomplete = true
			p.noteFailedCleanup(p.prefix + "task." + t.Name)
			p.noteUnevaluated(t, err)
			if slices.ContainsFunc(t.Type.Args, func(a engine.Arg) bool { return a.Kind == engine.MemberID }) {
				stuck = cmp.Or(stuck, err)
			}
		}
	}
	if p.back != nil {
		p.back.isRescued = !p.incomplete
	}
	return stuck, p.recordState(history.PhaseFailed, cause)
}

// finishRescue runs the remaining rescue and always tasks of a phase.
func (p *runPhase) finishRescue(ctx context.Context, s *engine.Scope) error {
	failure := readState(p.runner, func(s *history.State) history.PhaseLine { return s.Phases[p.key] })
	cause := recordedFailure(failure)
	if failure.State == history.PhaseFailed {
		if err := p.recordState(history.PhaseRescuing, cause); err != nil {
			return err
		}
	}
	p.emitStart()
	for _, t := range p.ph.Tasks {
		if err := p.restoreResults(ctx, t, s); err != nil {
			return err
		}
	}
	stuck, err := p.cleanUp(ctx, s, cause)
	if err != nil {
		return err
	}
	for _, t := range p.allTasks() {
		delete(s.Tasks, t.Name)
	}
	p.emitEnd(Rescued)
	return p.rescueBlocker(stuck)
}

// rescueBlocker returns the error of a phase that cannot begin again, because a member that
// it has added could still not be removed; nil if it can. stuck is the error of a rescue task
// that should have changed a member.
func (p *runPhase) rescueBlocker(stuck error) error {
	if stuck == nil || p.closes() {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.state.MembersAddedBy(p.listAddresses())) == 0 {
		return nil
	}
	return stuck
}
