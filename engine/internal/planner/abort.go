package planner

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
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// planStop plans what follows where the tasks of a phase stop, and returns the error that ends the walk.
func (w *planWalk) planStop(ctx context.Context, ph *engine.Phase, s *engine.Scope, cause next.Cause) error {
	closed := errClosed
	cause = w.position().JudgeOpenChanges(ph, cause)
	if cause == next.AbortedAtOpenChange {
		closed = errClosedAtOpen
	}
	switch w.position().AfterStop(ph, cause, nil).Action {
	case next.CleanUp:
		return cmp.Or(w.planCleanup(ctx, ph, s, false), closed)
	case next.LeaveCleanup: // unless the run can settle the command
		defer w.beginDoubt()()
		return cmp.Or(w.planCleanup(ctx, ph, s, true), closed)
	}
	return closed
}

// addCleanupHeading adds the entry of a phase whose rescue is run.
func (w *planWalk) addCleanupHeading(ph *engine.Phase) {
	w.plan.Entries = append(w.plan.Entries, Entry{
		Kind: PhaseEntry, Depth: w.depth, Name: ph.Name, Address: w.prefix + "phase." + ph.Name,
		Summary: ph.Description, Owed: !w.closes(), Closes: w.closes(),
	})
}

// planClosingRound plans a round in the last phase of a run that is to be closed: open
// tasks are only checked, and no new one is begun.
func (w *planWalk) planClosingRound(t *engine.Task, r evaluate.Round, place engine.Place) cty.Value {
	e := w.newEntry(t, r.Address, place)
	e.Open, e.Closes, e.Host = true, true, w.past.Open[r.Address].Host
	e.Checks = []string{"checks whether it took effect; if that cannot be checked, the rescue of its phase is not run"}
	if !w.past.MayBeRunning(r.Address) {
		e.Checks = []string{"its command was killed and has ended, so the cleanup of its phase is run"}
	}
	w.plan.Entries = append(w.plan.Entries, *e)
	return evaluate.UnknownResults(t)
}

// planCleanup plans rescue and always of a phase, with the recorded results of its tasks.
func (w *planWalk) planCleanup(ctx context.Context, ph *engine.Phase, s *engine.Scope, perhaps bool) error {
	inner := evaluate.AfterUnknownError(s)
	for _, t := range ph.Tasks {
		if w.past.IsOpen(w.prefix + "task." + t.Name) { // its results are known only during the run
			inner.Tasks[t.Name] = w.past.OpenResults(w.prefix, t)
			continue
		}
		if err := w.past.RestoreResults(w.prefix, t, inner); err != nil {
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
		err := w.planLoop(ctx, t, inner, place, perhaps)
		if errors.Is(err, errPlanned) && w.closes() { // the other cleanup tasks still run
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
	f, c := w.past, &w.world.Cluster
	if m := f.KeptVoter(c, e.Host, evaluate.MemberIDArguments(t, args)); m != nil && w.isAbort() && e.Place == engine.InRescue {
		return history.DescribeKept(m)
	}
	m := cmp.Or(f.ForeignMemberOn(c, e.Host), f.ForeignMemberNamed(c, evaluate.MemberIDArguments(t, args)))
	if m == nil || (e.Place == engine.InPhase && m.Name == "") {
		return ""
	}
	on := prose.OnHost(m.Host)
	return fmt.Sprintf("%s%s was not added by this run", history.DescribeMember(m), on)
}

// warnOfAbandonedCleanup names the failed cleanup that an abort will give up.
func (m *planner) warnOfAbandonedCleanup(p *engine.Program) {
	isGivenUp := func(task string) bool {
		isPlanned := slices.ContainsFunc(m.plan.Entries, func(e Entry) bool { return e.Needed && evaluate.BelongsTo(e.Address, []string{task}) })
		return !isPlanned && !next.IsMoot(m.past, p, task)
	}
	if tasks := lists.Filter(m.past.ListAbandonedDue(), isGivenUp); len(tasks) > 0 {
		m.plan.Notes = append(m.plan.Notes, engine.Diagnostic{
			Severity: engine.Warning, Code: outcome.CodeEffect, Summary: "Cleanup will be skipped",
			Detail: "These cleanup tasks have failed, and the abort does not retry them: " + strings.Join(tasks, ", ") + ". Do their work manually where it applies.",
		})
	}
}
