package planner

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
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// The plan of a new run shows its way back as one step, because what that does depends on where the run fails.
// The plan of an abort, or of a resume that finishes the way back, shows each task. See runs/way_back.go.

// planPhaseOrWayBack plans the phase with index i, and the way back where the run would take it.
func (w *planWalk) planPhaseOrWayBack(ctx context.Context, i int, s *engine.Scope) error {
	key := history.PhaseKey(w.prefix, i)
	t, first := evaluate.FindWayBack(w.program)
	if t == nil || i < first {
		return w.planPhase(ctx, w.program.Phases[i], key, s)
	}
	address := w.prefix + "task." + t.Name
	if w.resumed == nil {
		begun := len(w.plan.Entries)
		err := w.planPhase(ctx, w.program.Phases[i], key, s)
		w.noteWayBack(w.plan.Entries[begun:], address)
		return err
	}
	past := w.resumed.past
	if past.IsWayBackOutdated(&w.world.Cluster) {
		_ = past.Apply(history.WayBackLine{T: "back", Task: past.WayBack.Task, State: history.WayBackUnused})
	}
	switch {
	case past.WayBack.State == history.WayBackDone:
		return errClosed
	case past.WayBack.IsUnfinished() && past.WayBack.Task == address:
		return cmp.Or(w.planWayBack(ctx, evaluate.Unconditional(t), w.program.Phases[first], s), errClosed)
	}
	isCovered := i > first || past.HasEntered(key)
	err := w.planPhase(ctx, w.program.Phases[i], key, s)
	isAborted := errors.Is(err, errClosed) && past.WayBack.State == history.WayBackUnused
	if !isAborted || !isCovered {
		return err
	}
	_ = past.Apply(history.WayBackLine{T: "back", Task: address, State: history.WayBackUnused})
	return cmp.Or(w.planWayBack(ctx, t, w.program.Phases[first], s), errClosed)
}

// planWayBack plans each task of the way back t, which is in the rescue of ph.
func (w *planWalk) planWayBack(ctx context.Context, t *engine.Task, ph *engine.Phase, s *engine.Scope) error {
	closes := w.resumed.closes
	defer func() { w.resumed.closes = closes }()
	w.resumed.closes = false // the called playbook runs to its end
	return w.planLoop(ctx, t, evaluate.ScopeOfWayBack(ph, s, cty.StringVal(""), cty.UnknownVal(cty.String)), engine.InRescue, false)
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

// noteWayBack adds to the entries that an abort there may take the way back.
func (w *planWalk) noteWayBack(entries []Entry, address string) {
	mayRun := slices.ContainsFunc(w.plan.Entries, func(e Entry) bool { return e.Address == address && !e.Skipped })
	if !mayRun {
		return
	}
	for i := range entries {
		entries[i].Cleanup = append(entries[i].Cleanup, Cleanup{Address: address, Perhaps: true})
	}
}
