package planner

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
)

// This file shows the decisions of package next about phases. runs/run_phase.go carries out the same decisions.

func (w *planWalk) planPhases(ctx context.Context, s *engine.Scope) error {
	for _, ph := range w.program.Phases {
		if err := w.planBeforePhase(ctx, ph, s); err != nil {
			return err
		}
		begun := len(w.plan.Entries)
		err := w.planPhase(ctx, ph, s)
		w.noteWayBack(ph, w.plan.Entries[begun:])
		if errors.Is(err, errClosed) && w.position().AfterPhase(ph, causeOf(err)).Action == next.GoBack {
			return cmp.Or(w.planNewWayBack(ctx, s), errClosed)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func causeOf(closed error) next.Cause {
	if errors.Is(closed, errClosedAtOpen) {
		return next.AbortedAtOpenChange
	}
	return next.Aborted
}

func (w *planWalk) planPhase(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	first := len(w.plan.Entries)
	d, err := w.planEarlierAttempt(ctx, ph, s)
	if err != nil {
		return err
	}
	perhaps, skipped := w.perhaps, d.Action == next.Skip
	switch {
	case d.Action == next.Close:
		return errClosed
	case d.Action == next.Begin && ph.When != nil:
		if d := w.position().PhaseCondition(ph, s); d.Action == next.Refuse {
			return w.planRefusal(d)
		}
		v, ds := ph.When.Eval(s)
		if err := w.stopOnErrors(ds); err != nil {
			return err
		}
		holds, known := evaluate.Bool(v)
		skipped, perhaps = known && !holds, perhaps || !known
	}
	if d.Action == next.Continue && w.closes() {
		w.addCleanupHeading(ph)
	} else if ph.Name != "" {
		w.plan.Entries = append(w.plan.Entries, Entry{
			Kind: PhaseEntry, Depth: w.depth, Name: ph.Name, Address: w.prefix + "phase." + ph.Name,
			Summary: ph.Description, Skipped: skipped, Perhaps: perhaps && !skipped,
		})
	}
	if skipped {
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			w.number++
			s.Tasks[t.Name] = evaluate.SkippedResults(t)
		}
		return nil
	}
	if d.Action == next.Begin || d.Action == next.BeginAgain {
		if err := w.assumeBeginning(ph, w.plan.Entries[first:]); err != nil {
			return err
		}
	}
	if perhaps && !w.perhaps {
		defer w.beginDoubt()()
	}
	err = w.planTasks(ctx, ph, s, perhaps)
	if errors.Is(err, errClosed) {
		return w.planStop(ctx, ph, s, causeOf(err))
	}
	if err != nil {
		return err
	}
	if err := w.planRescue(ctx, ph, s, d.Action == next.Replay); err != nil {
		return err
	}
	return w.planAlways(ctx, ph, s, perhaps)
}

// planEarlierAttempt plans what is left of a failed attempt of the phase, and returns the decision that follows.
func (w *planWalk) planEarlierAttempt(ctx context.Context, ph *engine.Phase, s *engine.Scope) (next.Decision, error) {
	d := w.position().Phase(ph)
	if d.Action == next.Withdraw {
		w.assume(w.past.WithdrawalOf(w.position().Key(ph)))
		d = w.position().Phase(ph)
	}
	if d.Action != next.FinishRescue {
		return d, nil
	}
	return w.position().AfterRescue(), w.planUnfinishedRescue(ctx, ph, s)
}

func (w *planWalk) assumeState(ph *engine.Phase, state history.PhaseState) {
	w.assume(history.PhaseLine{T: "phase", Key: w.position().Key(ph), Name: ph.Name, State: state})
}

// planTasks plans the tasks of a phase. It returns errClosed where an abort stops.
func (w *planWalk) planTasks(ctx context.Context, ph *engine.Phase, s *engine.Scope, perhaps bool) error {
	for i, t := range ph.Tasks {
		switch w.position().Task(t).Action {
		case next.Skip:
			s.Tasks[t.Name] = evaluate.SkippedResults(t)
			continue
		case next.Close:
			w.number += len(ph.Tasks) - i
			return errClosed
		}
		begun, before := len(w.plan.Entries), w.cleanupAt(ph, s)
		if err := w.planLoop(ctx, t, s, engine.InPhase, perhaps); err != nil {
			w.number += len(ph.Tasks) - i - 1
			return err
		}
		w.noteCleanup(w.plan.Entries[begun:], before, w.cleanupAt(ph, s))
	}
	if w.position().AfterTasks(ph).Action == next.Close {
		return errClosed
	}
	return nil
}

// planRescue plans the rescue tasks on a copy of the model, since normally they do not run.
// Their findings are warnings. Of a finished phase, only the way back can still run, which an abort plans in full.
func (w *planWalk) planRescue(ctx context.Context, ph *engine.Phase, s *engine.Scope, isFinished bool) error {
	if len(ph.Rescue) == 0 {
		return nil
	}
	model, without, changed, failed, cause := w.world, w.without, w.changed, w.plan.Failed, w.plan.cause
	w.world = model.Clone()
	if without != nil {
		w.without = without.Clone()
	}
	inner := afterFailure(ph, s)
	for _, t := range ph.Rescue {
		coversLaterPhases := evaluate.IsWayBack(t) && !w.closes()
		if isFinished && !coversLaterPhases {
			w.number++
			inner.Tasks[t.Name] = evaluate.SkippedResults(t)
			continue
		}
		err := w.planLoop(ctx, t, inner, engine.InRescue, true)
		if err != nil && !errors.Is(err, errPlanned) {
			return err
		}
		w.warnInstead(failed, cause)
		if _, ok := inner.Tasks[t.Name]; !ok {
			inner.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		}
	}
	w.world, w.without, w.changed = model, without, changed
	for _, t := range ph.Rescue {
		s.Tasks[t.Name] = evaluate.SkippedResults(t)
	}
	return nil
}

// afterFailure returns a scope in which the results of the phase's tasks are not certain.
func afterFailure(ph *engine.Phase, s *engine.Scope) *engine.Scope {
	inner := evaluate.AfterUnknownError(s)
	for _, t := range ph.Tasks {
		v := s.Tasks[t.Name]
		switch {
		case t.Looping() && v.IsKnown() && v.CanIterateElements() && v.LengthInt() > 0:
			keys := slices.Collect(maps.Keys(v.AsValueMap()))
			inner.Tasks[t.Name] = evaluate.UniformResults(t, keys, evaluate.UnknownResults(t))
		case t.Looping():
			inner.Tasks[t.Name] = v
		default:
			inner.Tasks[t.Name] = evaluate.UnknownResults(t)
		}
	}
	return inner
}
