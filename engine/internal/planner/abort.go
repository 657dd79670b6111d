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
	"github.com/etcdplay/etcdplay/engine/prose"
)

// planClosingPhase plans a phase of a run that is to be closed. It returns errClosed for
// the phase in which the run stopped, since no other follows.
func (w *planWalk) planClosingPhase(ctx context.Context, ph *engine.Phase, key string, s *engine.Scope) error {
	f := w.resumed.past
	if f.HasUnfinishedRescue(ph, w.prefix, key) {
		return cmp.Or(w.planUnfinishedRescue(ctx, ph, key, s), errClosed)
	}
	if f.Phases[key].State != history.PhaseBegun {
		return errClosed
	}
	w.addPhaseHeading(ph)
	if err := w.planBegunTasks(ctx, ph, s); !errors.Is(err, errClosed) {
		return err
	}
	if len(ph.Rescue)+len(ph.Always) == 0 {
		return errClosed
	}
	return cmp.Or(w.planCleanup(ctx, ph, s), errClosed)
}

// addPhaseHeading adds the entry of a phase whose rescue is run.
func (w *planWalk) addPhaseHeading(ph *engine.Phase) {
	w.plan.Entries = append(w.plan.Entries, Entry{
		Kind: PhaseEntry, Depth: w.depth, Name: ph.Name, Address: w.prefix + "phase." + ph.Name,
		Summary: ph.Description, Owed: !w.resumed.closes, Closes: w.resumed.closes,
	})
}

// planBegunTasks plans the tasks of a phase up to the first that was not begun, where it
// returns errClosed.
func (w *planWalk) planBegunTasks(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	for i, t := range ph.Tasks {
		address := w.prefix + "task." + t.Name
		if !w.resumed.past.HasBegun(address) && !w.resumed.past.HadNoRounds(address) {
			w.number += len(ph.Tasks) - i
			return errClosed
		}
		if err := w.planLoop(ctx, t, s, engine.InPhase, false); err != nil {
			w.number += len(ph.Tasks) - i - 1
			return err
		}
	}
	return errClosed
}

// planClosingRound plans a round in the last phase of a run that is to be closed: open
// tasks are only checked, and no new one is begun.
func (w *planWalk) planClosingRound(t *engine.Task, r evaluate.Round, place engine.Place) cty.Value {
	e := w.newEntry(t, r.Address, place)
	e.Open, e.Closes, e.Host = true, true, w.resumed.past.Open[r.Address].Host
	e.Checks = []string{"checks whether it took effect; if that cannot be checked, the rescue of its phase is not run"}
	if !w.resumed.past.MayBeRunning(r.Address) {
		e.Checks = []string{"its command was killed and has ended, so the cleanup of its phase is run"}
	}
	w.plan.Entries = append(w.plan.Entries, *e)
	return evaluate.UnknownResults(t)
}

// planCleanup plans rescue and always of a phase, with the recorded results of its tasks.
func (w *planWalk) planCleanup(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	inner := evaluate.AfterUnknownError(s)
	for _, t := range ph.Tasks {
		if w.resumed.past.IsOpen(w.prefix + "task." + t.Name) { // its results are known only during the run
			inner.Tasks[t.Name] = w.resumed.past.OpenResults(w.prefix, t)
			continue
		}
		if err := w.resumed.past.RestoreResults(w.prefix, t, inner); err != nil {
			return err
		}
	}
	for i, t := range slices.Concat(ph.Rescue, ph.Always) {
		if evaluate.IsWayBack(t) {
			inner.Tasks[t.Name] = evaluate.SkippedResults(t)
			continue
		}
		place := engine.InRescue
		if i >= len(ph.Rescue) {
			place = engine.InAlways
		}
		err := w.planLoop(ctx, t, inner, place, false)
		if errors.Is(err, errPlanned) && w.isAbort() { // the other cleanup tasks still run
			w.warnInstead(nil, nil)
			inner.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// foreignMemberReason returns why a change in the plan of a resumed run would be skipped or
// refused: it concerns a member that somebody else has added, or that an abort keeps. It is "" for any other change.
func (w *planWalk) foreignMemberReason(e *Entry, t *engine.Task, args cty.Value) string {
	if w.resumed == nil {
		return ""
	}
	f, c := w.resumed.past, &w.world.Cluster
	if m := f.KeptVoter(c, e.Host, evaluate.MemberIDArguments(t, args)); m != nil && w.resumed.closes && e.Place == engine.InRescue {
		return history.DescribeKept(m)
	}
	m := cmp.Or(f.ForeignMemberOn(c, e.Host), f.ForeignMemberNamed(c, evaluate.MemberIDArguments(t, args)))
	if m == nil || (e.Place == engine.InPhase && m.Name == "") {
		return ""
	}
	on := prose.OnHost(m.Host)
	return fmt.Sprintf("%s%s was not added by this run", history.DescribeMember(m), on)
}
