package planner

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// The plan of a new run shows its way back as one step, because what that does depends on where the run fails.
// The plan of an abort, or of a resume that finishes the way back, shows each task. See next/way_back.go.

// planBeforePhase returns nil if the walk goes forward into the phase.
func (w *planWalk) planBeforePhase(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	d := w.position().BeforePhase(ph, &w.world.Cluster)
	if d.Action == next.ForgetWayBack {
		w.assume(history.WayBackLine{T: "back", Task: w.past.WayBack.Task, State: history.WayBackUnused})
		d = w.position().BeforePhase(ph, &w.world.Cluster)
	}
	switch d.Action {
	case next.Close:
		return errClosed
	case next.FinishWayBack:
		t, _ := evaluate.FindWayBack(w.program)
		return cmp.Or(w.planWayBack(ctx, evaluate.Unconditional(t), s), errClosed)
	case next.Refuse:
		return w.planRefusal(d)
	}
	return nil
}

// planRefusal ends the plan of a resume between two phases. It only warns if the run has to finish its hooks first.
func (w *planWalk) planRefusal(d next.Decision) error {
	if w.past.WayBack.State == history.WayBackDone || len(w.past.Pairs.ListLeft()) == 0 {
		return w.stopPlan(d.Err(), engine.Diagnostic{Severity: engine.Error, Code: outcome.CodeDrift, Summary: "Refused", Detail: evaluate.Sentence(d.Reason)})
	}
	w.addWarnings(engine.Diagnostics{{Summary: "The resume will be refused", Detail: evaluate.Sentence(d.Reason)}})
	return errClosed
}

func (w *planWalk) planNewWayBack(ctx context.Context, s *engine.Scope) error {
	t, _ := evaluate.FindWayBack(w.program)
	w.assume(history.WayBackLine{T: "back", Task: w.prefix + "task." + t.Name, State: history.WayBackUnused})
	return w.planWayBack(ctx, t, s)
}

// planWayBack plans each task of the program's way back t.
func (w *planWalk) planWayBack(ctx context.Context, t *engine.Task, s *engine.Scope) error {
	_, first := evaluate.FindWayBack(w.program)
	back := *w
	back.inWayBack = true
	inner := evaluate.ScopeOfWayBack(w.program.Phases[first], s, cty.StringVal(""), cty.UnknownVal(cty.String))
	return back.planLoop(ctx, t, inner, engine.InRescue, false)
}

// summarizeWayBack adds the one entry of a way back that only follows a failure.
func (w *planWalk) summarizeWayBack(t *engine.Task, e *Entry) cty.Value {
	does := "go back"
	text, _ := e.Args.GetAttr(evaluate.WayBackArgument).Unmark()
	if text.IsKnown() && !text.IsNull() {
		does = text.AsString()
	}
	e.Kind = CallEntry
	e.Summary = fmt.Sprintf("%s: %s, also if a later phase fails", t.Call.Source, does)
	e.Action = engine.Action{Do: does + " with", Whom: t.Call.Source}
	w.plan.Entries = append(w.plan.Entries, *e)
	return evaluate.WithStatus(evaluate.UnknownResults(t), outcome.OK)
}

// noteWayBack adds to the entries of a new run's phase that an abort there may take the way back.
func (w *planWalk) noteWayBack(ph *engine.Phase, entries []Entry) {
	t, first := evaluate.FindWayBack(w.program)
	if w.resumed != nil || t == nil || slices.Index(w.program.Phases, ph) < first {
		return
	}
	address := w.prefix + "task." + t.Name
	mayRun := slices.ContainsFunc(w.plan.Entries, func(e Entry) bool { return e.Address == address && !e.Skipped })
	if !mayRun {
		return
	}
	for i := range entries {
		entries[i].Cleanup = append(entries[i].Cleanup, Cleanup{Address: address, Perhaps: true})
	}
}
