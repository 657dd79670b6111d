package runs

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// This file takes the way back, and records how far it has come. next/way_back.go explains it, and decides when.

// errWentBack ends a resumed run that has finished its way back.
var errWentBack = errors.New("the run had failed, and has now finished its rollback")

// wayBackWalk is shared by the phases of a way back.
type wayBackWalk struct {
	address   string
	isRescued bool // the rescue of the phase that failed last was complete
}

// beforePhase returns nil if the run goes forward into the phase.
func (w *runWalk) beforePhase(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	question := func(at next.Walk) next.Decision { return at.BeforePhase(ph, &w.world.Cluster) }
	d := decide(w, question)
	if d.Action == next.ForgetWayBack {
		if err := w.recordWayBack(history.WayBackLine{Task: w.wayBack().Task, State: history.WayBackUnused}); err != nil {
			return err
		}
		d = decide(w, question)
	}
	switch {
	case d.Action == next.Close:
		return errAborted
	case d.Action != next.FinishWayBack:
		return d.Err()
	case w.closes():
		return w.goBack(ctx, s, errAborted)
	}
	err := w.runWayBack(ctx, s, errWentBack)
	switch {
	case err == nil:
		return errWentBack
	case w.wayBack().State == history.WayBackUnused:
		return nil
	}
	return err
}

// afterPhase returns the error that the walk ends with, after a phase has stopped with err.
func (w *runWalk) afterPhase(ctx context.Context, ph *engine.Phase, s *engine.Scope, err error) error {
	cause := w.causeOf(ctx, err)
	if decide(w, func(at next.Walk) next.Decision { return at.AfterPhase(ph, cause) }).Action == next.GoBack {
		return w.goBack(ctx, s, err)
	}
	return err
}

// goBack takes the way back after cause, and returns the error that the walk ends with.
func (w *runWalk) goBack(ctx context.Context, s *engine.Scope, cause error) error {
	err := w.runWayBack(ctx, s, cause)
	back := w.wayBack()
	switch {
	case errors.Is(err, ErrState), errors.Is(err, ErrInterrupted):
		return err
	case !w.closes():
		return cause
	case back.State == history.WayBackDone:
		return errAborted
	case err == nil:
		return cause
	}
	back.FailedAbort = w.state.ProcessCount
	return cmp.Or(w.recordWayBack(back), err)
}

// wayBack returns how far the way back has come.
func (r *runner) wayBack() history.WayBackLine {
	return readState(r, func(s *history.State) history.WayBackLine { return s.WayBack })
}

// runWayBack runs or continues the called playbook, and records how far it has come.
func (w *runWalk) runWayBack(ctx context.Context, s *engine.Scope, cause error) error {
	t, phase := evaluate.FindWayBack(w.program)
	back := &wayBackWalk{address: w.prefix + "task." + t.Name}
	unused := history.WayBackLine{Task: back.address, State: history.WayBackUnused}
	if w.wayBack().IsUnfinished() {
		t = evaluate.Unconditional(t)
	} else if err := w.recordWayBack(unused); err != nil { // what a killed process has read is out of date
		return err
	}
	inWayBack := &runWalk{runner: w.runner, program: w.program, prefix: w.prefix, back: back}
	p := inWayBack.newPhase(w.program.Phases[phase])
	task, text := describeCause(cause)
	err := p.runTask(ctx, t, engine.InRescue, evaluate.ScopeOfWayBack(p.ph, s, cty.StringVal(task), cty.StringVal(w.scrub.String(text))))

	state := w.wayBack().State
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
	past := p.wayBack()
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
