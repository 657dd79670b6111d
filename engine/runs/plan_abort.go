package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// PlanAbort plans what closing r would do: its tasks that are done or begun, and then the
// rescue of the phase in which it stopped. It changes nothing and holds no lock. The error
// wraps ErrDrift if the run does not belong to this program.
func PlanAbort(ctx context.Context, p *engine.Program, env Env, r *Record, accept bool) (*Plan, error) {
	return planPastRun(ctx, p, env, r, accept, true)
}

// planClosingPhase plans a phase of a run that is to be closed. It returns errAborted for
// the phase in which the run stopped, since no other follows.
func (w *planWalk) planClosingPhase(ctx context.Context, ph *engine.Phase, key string, s *engine.Scope) error {
	f := w.resumed.past
	if f.hasUnfinishedRescue(ph, w.prefix, key) {
		if err := w.planUnfinishedRescue(ctx, ph, key, s); err != nil {
			return err
		}
		return errAborted
	}
	if f.phases[key].State != phaseBegun {
		return errAborted
	}
	w.addPhaseHeading(ph)
	if err := w.planBegunTasks(ctx, ph, s); !errors.Is(err, errAborted) {
		return err
	}
	if len(ph.Rescue)+len(ph.Always) == 0 {
		return errAborted
	}
	if err := w.planCleanup(ctx, ph, s); err != nil {
		return err
	}
	return errAborted
}

// addPhaseHeading adds the entry of a phase whose rescue is run.
func (w *planWalk) addPhaseHeading(ph *engine.Phase) {
	w.plan.Entries = append(w.plan.Entries, Entry{
		Kind: PhaseEntry, Depth: w.depth, Name: ph.Name, Address: w.prefix + "phase." + ph.Name,
		Summary: ph.Description, Owed: !w.resumed.closes, Closes: w.resumed.closes,
	})
}

// planBegunTasks plans the tasks of a phase up to the first that was not begun, where it
// returns errAborted.
func (w *planWalk) planBegunTasks(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	for i, t := range ph.Tasks {
		if !w.resumed.past.hasBegun(w.prefix + "task." + t.Name) {
			w.number += len(ph.Tasks) - i
			return errAborted
		}
		if err := w.planLoop(ctx, t, s, engine.InPhase, false); err != nil {
			w.number += len(ph.Tasks) - i - 1
			return err
		}
	}
	return errAborted
}

// planClosingRound plans a round in the last phase of a run that is to be closed: open
// tasks are only checked, and no new one is begun.
func (w *planWalk) planClosingRound(t *engine.Task, r round, place engine.Place) cty.Value {
	e := w.newEntry(t, r.address, place)
	e.Open, e.Closes, e.Host = true, true, w.resumed.past.open[r.address].Host
	e.Checks = []string{"checks whether it took effect; if that cannot be seen, the rescue of its phase is not run"}
	w.plan.Entries = append(w.plan.Entries, *e)
	return unknownResults(t)
}

// planCleanup plans rescue and always of a phase, with the recorded results of its tasks.
func (w *planWalk) planCleanup(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	inner := afterFailure(ph, s.With(func(c *engine.Scope) {
		c.Tasks = map[string]cty.Value{}
		maps.Copy(c.Tasks, s.Tasks)
		for _, t := range ph.Tasks {
			c.Tasks[t.Name] = skippedResults(t)
		}
	}))
	journal := runPhase{runWalk: &runWalk{runner: &runner{past: w.resumed.past}, prefix: w.prefix}}
	for _, t := range ph.Tasks {
		if w.resumed.past.isOpen(w.prefix + "task." + t.Name) {
			continue // its results are known only during the run
		}
		if err := journal.restoreResults(t, inner); err != nil {
			return err
		}
	}
	for i, t := range slices.Concat(ph.Rescue, ph.Always) {
		place := engine.InRescue
		if i >= len(ph.Rescue) {
			place = engine.InAlways
		}
		if err := w.planLoop(ctx, t, inner, place, false); err != nil {
			return err
		}
	}
	return nil
}

// isOpen reports whether a round of the task, or a task that it calls, was begun and
// its end is not recorded.
func (f *journalState) isOpen(address string) bool {
	return hasTask(f.open, address)
}

// foreignMemberReason returns why a change in the plan of a resumed run would be skipped or
// refused: it concerns a member that somebody else has added, or that an abort keeps. It is "" for any other change.
func (w *planWalk) foreignMemberReason(e *Entry, t *engine.Task, args cty.Value) string {
	if w.resumed == nil {
		return ""
	}
	f, c := w.resumed.past, &w.world.Cluster
	if m := f.keptVoter(c, e.Host, memberIDArguments(t, args)); m != nil && w.resumed.closes && e.Place == engine.InRescue {
		return describeKept(m)
	}
	m := f.foreignMemberOn(c, e.Host)
	if m == nil {
		m = f.foreignMemberNamed(c, memberIDArguments(t, args))
	}
	if m == nil || e.Place == engine.InPhase && m.Name == "" {
		return ""
	}
	on := ""
	if m.Host != "" {
		on = " on " + m.Host
	}
	return fmt.Sprintf("%s%s was not added by this run", describeMember(m), on)
}
