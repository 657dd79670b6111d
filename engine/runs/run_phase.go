package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// runWalk runs one program: the playbook itself, or one that it calls.
type runWalk struct {
	*runner
	program *engine.Program
	prefix  string       // of addresses
	back    *wayBackWalk // nil unless the program is a way back, or is called by one

	isCalledByRollback bool
	runsNothingAgain   bool // see mayRunAgain
}

// phaseKey names the phase with index i in the run journal.
func (w *runWalk) phaseKey(i int) string { return history.PhaseKey(w.prefix, i) }

func (w *runWalk) runPhases(ctx context.Context, s *engine.Scope) error {
	if w.aborting {
		defer w.noteIdentity(s)
	}
	_, firstUndone := evaluate.FindWayBack(w.program)
	for i, ph := range w.program.Phases {
		if i == firstUndone {
			if err := w.resumeWayBack(ctx, s); err != nil {
				return err
			}
		}
		p := &runPhase{runWalk: w, ph: ph, key: w.phaseKey(i), effects: newPhaseEffects()}
		err := p.run(ctx, s)
		if err != nil && i >= firstUndone && w.mayGoBack(ctx, err) {
			return w.goBack(ctx, s, err)
		}
		if err != nil {
			return err
		}
	}
	if w.closes() {
		return errAborted
	}
	return nil
}

func (w *runWalk) evalOutputs(s *engine.Scope) ([]PlannedOutput, error) {
	var outs []PlannedOutput
	for _, o := range w.program.Outputs {
		v, ds := o.Value.Eval(s)
		if ds.HasErrors() {
			return nil, ds
		}
		if !v.IsWhollyKnown() && w.prefix == "" { // a caller may do without it
			return nil, w.explainUnknown(fmt.Sprintf("output %q", o.Name), o.Value)
		}
		if o.Sensitive {
			v = v.Mark(engine.Sensitive)
			w.scrub.AddValue(v)
		}
		outs = append(outs, PlannedOutput{Name: o.Name, Value: v, Sensitive: o.Sensitive})
	}
	return outs, nil
}

// runPhase runs one phase.
type runPhase struct {
	*runWalk
	ph    *engine.Phase
	key   string
	shown bool

	incomplete bool  // a change of the rescue that is running has failed
	owedFor    error // the failure whose rescue this process could not finish before the phase began again

	effects phaseEffects
}

// hasCleanup reports whether the phase has rescue or always tasks, and so begins again after
// a failure.
func (p *runPhase) hasCleanup() bool { return len(p.ph.Rescue)+len(p.ph.Always) > 0 }

func (p *runPhase) allTasks() []*engine.Task {
	return slices.Concat(p.ph.Tasks, p.ph.Rescue, p.ph.Always)
}

func (p *runPhase) run(ctx context.Context, s *engine.Scope) error {
	owes := p.state.HasUnfinishedRescue(p.ph, p.prefix, p.key)
	if state := p.state.Phases[p.key].State; p.closes() && !owes && (state == "" || state == history.PhaseFailed) {
		return errAborted
	} else if owes && state == history.PhaseFailed {
		if err := p.reopenRescue(); err != nil {
			return err
		}
	}
	state := p.state.Phases[p.key].State
	if skip, err := p.checkWhen(s); err != nil || skip {
		return err
	}
	if state == history.PhaseRescuing {
		// The process died during the rescue, or could not complete it. The rescue is
		// finished first; then the phase begins again.
		if err := p.finishRescue(ctx, s); err != nil {
			return err
		}
		if p.closes() {
			return errAborted
		}
	}
	if state != history.PhaseOK && state != history.PhaseBegun {
		if err := p.recordState(history.PhaseBegun, nil); err != nil {
			return err
		}
	}
	if err := p.advanceWayBack(); err != nil {
		return err
	}
	err := p.runTasks(ctx, s)
	if err == nil {
		err = p.runAlways(ctx, s)
		if err == nil && state != history.PhaseOK {
			err = p.recordState(history.PhaseOK, nil)
		}
		p.emitEnd(outcome.StatusOf(err))
		return err
	}
	return p.fail(ctx, s, err)
}

// checkWhen decides whether the phase is skipped. An earlier process's decision is kept.
func (p *runPhase) checkWhen(s *engine.Scope) (bool, error) {
	if p.ph.When == nil {
		return false, nil
	}
	state := p.state.Phases[p.key].State
	skip := state == history.PhaseSkipped
	if state == "" || state == history.PhaseFailed {
		v, ds := p.ph.When.Eval(s)
		if ds.HasErrors() {
			return false, ds
		}
		b, known := evaluate.Bool(v)
		if !known {
			return false, p.explainUnknown(fmt.Sprintf("the condition of phase %q", p.ph.Name), p.ph.When)
		}
		if skip = !b; skip {
			if err := p.recordState(history.PhaseSkipped, nil); err != nil {
				return false, err
			}
		}
	}
	if skip {
		for _, t := range p.allTasks() {
			s.Tasks[t.Name] = evaluate.SkippedResults(t)
		}
		p.emitStart()
		p.emitEnd(Skipped)
	}
	return skip, nil
}

// emitStart reports that the phase begins, once.
func (p *runPhase) emitStart() {
	if p.shown || p.ph.Name == "" {
		return
	}
	p.shown = true
	p.emit(Event{Kind: PhaseStart, Phase: p.ph.Name, Address: p.prefix + "phase." + p.ph.Name, Message: p.ph.Description})
}

func (p *runPhase) emitEnd(status Status) {
	if p.ph.Name == "" || !p.shown {
		return
	}
	p.shown = false
	p.emit(Event{Kind: PhaseEnd, Phase: p.ph.Name, Address: p.prefix + "phase." + p.ph.Name, Status: status})
}

// recordState records the state of the phase.
func (p *runPhase) recordState(state history.PhaseState, err error) error {
	if lost := lease.Lost(p.env.Lease); lost != nil && state == history.PhaseFailed {
		return lost // the rescue could not be completed, so it stays unfinished
	}
	l := history.PhaseLine{T: "phase", Key: p.key, Name: p.ph.Name, State: state, At: p.env.now()}
	if te, ok := errors.AsType[*taskError](err); ok {
		l.Task, l.Message = te.address, p.scrub.String(te.cause())
	} else if err != nil {
		l.Message = p.scrub.String(prose.OneLine(err.Error()))
	}
	if state == history.PhaseFailed {
		l.Tasks = evaluate.ListRepeated(p.ph, p.prefix)
		l.Remembers = evaluate.ListRemembered(p.ph, p.prefix)
	}
	return p.record(l)
}

func (p *runPhase) phaseState() history.PhaseState {
	return readState(p.runner, func(s *history.State) history.PhaseState { return s.Phases[p.key].State })
}

func (r *runner) isDone(address string) bool {
	return readState(r, func(s *history.State) bool { return s.IsDone(address) })
}

func (p *runPhase) runTasks(ctx context.Context, s *engine.Scope) error {
	for i := 0; i < len(p.ph.Tasks); i++ {
		t := p.ph.Tasks[i]
		address := p.prefix + "task." + t.Name
		if p.closes() && p.state.HadNoRounds(address) { // its list may have elements by now
			s.Tasks[t.Name] = evaluate.SkippedResults(t)
			continue
		}
		if p.closes() && !p.hasBegun(address) {
			return errAborted
		}
		if p.stopping() && !p.state.IsDone(address) {
			return ErrInterrupted
		}
		p.emitStart()
		err := p.runTask(ctx, t, engine.InPhase, s)
		if errors.Is(err, errGone) {
			if i, err = p.rewind(); err != nil {
				return err
			}
			i--
			continue
		}
		if err != nil {
			return err
		}
	}
	for _, t := range p.ph.Rescue {
		s.Tasks[t.Name] = evaluate.SkippedResults(t)
	}
	if p.closes() && p.state.Phases[p.key].State != history.PhaseOK {
		return errAborted
	}
	return nil
}

// runAlways runs the phase's always tasks after success.
func (p *runPhase) runAlways(ctx context.Context, s *engine.Scope) error {
	for _, t := range p.ph.Always {
		if err := p.runTask(ctx, t, engine.InAlways, s); err != nil {
			return err
		}
	}
	return nil
}
