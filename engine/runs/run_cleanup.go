package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// fail ends a phase whose tasks have stopped with err. It runs the cleanup where that is safe.
func (p *runPhase) fail(ctx context.Context, s *engine.Scope, err error) error {
	isReplay := p.state.Phases[p.key].State == history.PhaseOK // later phases rely on what it has done
	if isReplay {
		p.emitEnd(outcome.StatusOf(err))
		return err
	}
	err = p.judgeOpenCommands(err)
	if !p.mayCleanUp(ctx, err) || p.postponeCleanup(err) {
		p.noteSkippedCleanup(s)
		p.emitEnd(outcome.StatusOf(err))
		return err
	}
	if p.isWithdrawn() {
		p.emitEnd(outcome.StatusOf(err))
		return cmp.Or(p.recordState(history.PhaseFailed, p.owedFor), err)
	}
	if serr := p.recordState(history.PhaseRescuing, err); serr != nil {
		return serr
	}
	if _, cerr := p.cleanUp(ctx, s, err); cerr != nil {
		return cerr
	}
	staysDone := slices.ContainsFunc(p.ph.Tasks, func(t *engine.Task) bool { return t.StaysDone })
	if (p.closes() && len(p.undone) == 0) || staysDone {
		p.emitEnd(Failed) // nothing was taken back
	} else {
		p.emitEnd(Rescued)
	}
	return err
}

// mayCleanUp reports whether rescue and always run after err. They do not if the journal
// cannot be written, if the operator said to stop at once, or if it is not known whether the
// last task took effect: without that knowledge they could do harm. After Ctrl-C, neither does a
// rescue that only reads: it takes nothing back, and a resume would repeat the phase's changes.
func (p *runPhase) mayCleanUp(ctx context.Context, err error) bool {
	if errors.Is(err, ErrInterrupted) && len(p.ph.Always) == 0 && !slices.ContainsFunc(p.ph.Rescue, evaluate.TaskMayChange) {
		return false
	}
	if !p.hasCleanup() || ctx.Err() != nil {
		return false
	}
	if errors.Is(err, ErrState) || errors.Is(err, errPaused) || p.lostLease(ctx, err) {
		return false
	}
	effectUnknown := errors.Is(err, ErrUnknownEffect) || errors.Is(err, errConflict)
	hasDrifted := errors.Is(err, errOtherPlaybook) || driftFindings(err) != nil
	return !effectUnknown && !hasDrifted
}

// postponeCleanup warns and returns true if a resume has stopped before it came to a change that an earlier process has
// left open, in the phase or in a playbook that it calls. An abort cleans up all the same, since it is the last
// chance; see judgeOpenCommands.
func (p *runPhase) postponeCleanup(err error) bool {
	unchecked := lists.Filter(p.state.ListLeftOpen(), func(address string) bool {
		wasTried := slices.Contains(p.triedOpen, address) && !errors.Is(err, ErrInterrupted)
		return !wasTried && evaluate.BelongsTo(address, p.listAddresses()) && p.state.MayBeRunning(address)
	})
	if p.closes() || len(unchecked) == 0 {
		return false
	}
	p.warn(engine.Diagnostic{
		Severity: engine.Warning, Summary: "Cleanup postponed",
		Detail: fmt.Sprintf("The cleanup of phase %q was not run, because it is not yet known whether %s took effect. "+
			"The next resume or abort checks that first.", p.ph.Name, strings.Join(unchecked, ", ")),
	})
	return true
}

// isWithdrawn reports whether the failed attempt has tried no change, and the rescue before it is still unfinished. A
// rescue with the results of this attempt would find nothing to undo, and the earlier one would be forgotten.
func (p *runPhase) isWithdrawn() bool {
	return p.owedFor != nil && !slices.ContainsFunc(p.listAddresses(), p.state.HasTriedChange)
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
		case i < len(p.ph.Tasks) && p.state.WasReached(p.prefix+"task."+t.Name):
			if err := p.restoreResults(ctx, t, s); err != nil {
				return err
			}
		default:
			s.Tasks[t.Name] = p.state.UnreachedResults(p.prefix, t)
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
			p.owing = append(p.owing, p.prefix+"task."+t.Name)
			p.noteUnevaluated(t, err)
			if slices.ContainsFunc(t.Type.Args, func(a engine.Arg) bool { return a.Kind == engine.MemberID }) {
				stuck = cmp.Or(stuck, err)
			}
		}
	}
	if p.back != nil {
		p.back.isRescued = !p.incomplete
	}
	if p.incomplete {
		p.owedFor = cause
	}
	return stuck, p.recordState(history.PhaseFailed, cause)
}

// finishRescue runs the remaining rescue and always tasks of a phase.
func (p *runPhase) finishRescue(ctx context.Context, s *engine.Scope) error {
	p.emitStart()
	l := p.state.Phases[p.key]
	for _, t := range p.ph.Tasks {
		if err := p.restoreResults(ctx, t, s); err != nil {
			return err
		}
	}
	cause := &taskError{address: l.Task, err: errors.New(l.Message)}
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

// reopenRescue records that the rescue of a failed phase continues.
func (p *runPhase) reopenRescue() error {
	l := p.state.Phases[p.key]
	return p.recordState(history.PhaseRescuing, &taskError{address: l.Task, err: errors.New(l.Message)})
}

// rescueBlocker returns the error of a phase that cannot begin again, because a member that
// it has added could still not be removed; nil if it can. stuck is the error of a rescue task
// that should have changed a member.
func (p *runPhase) rescueBlocker(stuck error) error {
	if stuck == nil || p.closes() {
		return nil
	}
	if len(p.state.MembersAddedBy(p.listAddresses())) == 0 {
		return nil
	}
	return stuck
}
