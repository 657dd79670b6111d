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
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// runWalk runs one program: the playbook itself, or one that it calls.
type runWalk struct {
	*runner
	program *engine.Program
	prefix  string       // of addresses
	back    *wayBackWalk // nil unless the program is a way back, or is called by one

	caller           next.Caller
	runsNothingAgain bool // see mayRunAgain
}

func (w *runWalk) newPhase(ph *engine.Phase) *runPhase {
	return &runPhase{runWalk: w, ph: ph, key: w.position().Key(ph), effects: newPhaseEffects()}
}

func (w *runWalk) runPhases(ctx context.Context, s *engine.Scope) error {
	if w.aborting {
		defer w.noteIdentity(s)
	}
	for _, ph := range w.program.Phases {
		if err := w.beforePhase(ctx, ph, s); err != nil {
			return err
		}
		if err := w.newPhase(ph).run(ctx, s); err != nil {
			return w.afterPhase(ctx, ph, s, err)
		}
	}
	if w.closes() {
		return errAborted
	}
	return nil
}

func (w *runWalk) evalOutputs(s *engine.Scope) ([]PlannedOutput, error) {
	var outs []PlannedOutput
	w.keepChoices(s)
	for _, o := range w.program.Outputs {
		v, ds := o.Value.Eval(evaluate.Choosing(s))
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

	incomplete bool // a change of the rescue that is running has failed

	effects phaseEffects
}

func (p *runPhase) allTasks() []*engine.Task {
	return slices.Concat(p.ph.Tasks, p.ph.Rescue, p.ph.Always)
}

// run carries out the decisions of package next about the phase. planner/phase.go shows the same decisions.
func (p *runPhase) run(ctx context.Context, s *engine.Scope) error {
	d, err := p.finishEarlierAttempt(ctx, s)
	if err != nil {
		return err
	}
	switch d.Action {
	case next.Close:
		return errAborted
	case next.Skip:
		p.skip(s)
		return nil
	case next.Begin:
		isSkipped, err := p.checkWhen(s)
		if err != nil || isSkipped {
			return err
		}
	}
	if d.Action == next.Begin || d.Action == next.BeginAgain {
		if err := p.recordBeginning(); err != nil {
			return err
		}
	}
	if err := p.advanceWayBack(); err != nil {
		return err
	}
	if err := p.runTasks(ctx, s); err != nil {
		return p.fail(ctx, s, err)
	}
	err = p.runAlways(ctx, s)
	if err == nil && d.Action != next.Replay {
		err = p.recordState(history.PhaseOK, nil)
	}
	p.emitEnd(outcome.StatusOf(err))
	return err
}

// finishEarlierAttempt does what is left of a failed attempt of the phase, and returns the decision that follows.
func (p *runPhase) finishEarlierAttempt(ctx context.Context, s *engine.Scope) (next.Decision, error) {
	enter := func(w next.Walk) next.Decision { return w.Phase(p.ph) }
	d := decide(p.runWalk, enter)
	if d.Action == next.Withdraw {
		if err := p.withdraw(); err != nil {
			return d, err
		}
		d = decide(p.runWalk, enter)
	}
	if d.Action != next.FinishRescue {
		return d, nil
	}
	err := p.finishRescue(ctx, s)
	return decide(p.runWalk, next.Walk.AfterRescue), err
}

// checkWhen skips the phase if its condition is false.
func (p *runPhase) checkWhen(s *engine.Scope) (isSkipped bool, err error) {
	if p.ph.When == nil {
		return false, nil
	}
	if err := p.checkConditions(func(w next.Walk) next.Decision { return w.PhaseCondition(p.ph, s) }); err != nil {
		return false, err
	}
	v, ds := p.ph.When.Eval(s)
	if ds.HasErrors() {
		return false, ds
	}
	holds, known := evaluate.Bool(v)
	switch {
	case !known:
		return false, p.explainUnknown(fmt.Sprintf("the condition of phase %q", p.ph.Name), p.ph.When)
	case holds:
		return false, nil
	}
	if err := p.recordState(history.PhaseSkipped, nil); err != nil {
		return false, err
	}
	p.skip(s)
	return true, nil
}

func (p *runPhase) skip(s *engine.Scope) {
	for _, t := range p.allTasks() {
		s.Tasks[t.Name] = evaluate.SkippedResults(t)
	}
	p.emitStart()
	p.emitEnd(Skipped)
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

// recordBeginning records that the phase begins, and what stays done of a failed attempt.
func (p *runPhase) recordBeginning() error {
	now := next.Present{Types: p.env.Types, Cluster: &p.world.Cluster}
	b := decide(p.runWalk, func(w next.Walk) next.Beginning { return w.Begin(p.ph, now) })
	if err := b.Err(); err != nil {
		return err
	}
	b.Line.At = p.env.now()
	return p.record(b.Line)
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
		switch decide(p.runWalk, func(w next.Walk) next.Decision { return w.Task(t) }).Action {
		case next.Skip:
			s.Tasks[t.Name] = evaluate.SkippedResults(t)
			continue
		case next.Close:
			return errAborted
		}
		if p.stopping() && !p.isDone(p.prefix+"task."+t.Name) {
			return ErrInterrupted
		}
		p.emitStart()
		if err := p.askEarly(ctx, t, s); err != nil {
			return err
		}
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
	if decide(p.runWalk, func(w next.Walk) next.Decision { return w.AfterTasks(p.ph) }).Action == next.Close {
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
