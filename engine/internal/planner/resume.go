package planner

import (
	"context"
	"errors"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// pastRun is an earlier run, for the plan of its resume or abort.
type pastRun struct {
	start    next.Decision
	dead     map[string]error // hosts that did not answer, by name; "" is the cluster
	aborts   bool
	edits    next.Edits
	format   func(cty.Value) string
	hasDoubt bool // see noteObstacle
	// doubtful has the tasks that would fail in the present state, with their losses.
	doubtful []Entry
}

// planPastRound plans one round of an earlier run.
func (w *planWalk) planPastRound(ctx context.Context, t *engine.Task, r evaluate.Round, place engine.Place, perhaps bool) (cty.Value, error) {
	f := w.past
	action := w.position().Round(t, r.Address, place).Action
	isOpen := action == next.Settle
	begun, before := len(w.plan.Entries), w.changed
	if err := w.position().Arguments(t, r.Address, r.Scope, w.resumed.format).Err(); err != nil && action != next.Run && action != next.Close {
		w.number++
		_ = w.refuseDecided(engine.Tag(err, errEdited), t, r.Address, nil) // the next line takes the failure up
		return w.planDoubtful(t, r, place, begun, before), nil
	}
	switch {
	case action == next.Restore, action == next.Provide:
		v, isRecorded := w.planRecorded(t, r, f.Done[r.Address], place)
		if isRecorded && action == next.Provide {
			w.provideAgain(ctx, t, r)
		}
		if isRecorded {
			return v, nil
		}
	case action == next.Close:
		return cty.NilVal, errClosed
	case isOpen && w.closes() && place == engine.InPhase:
		return w.planClosingRound(t, r, place), nil
	}
	v, err := w.planFreshRound(ctx, t, r, place, perhaps)
	if err != nil && !errors.Is(err, errPlanned) {
		return cty.NilVal, err
	}
	if err != nil {
		v = w.planDoubtful(t, r, place, begun, before)
	}
	e := &w.plan.Entries[begun]
	if t.Type.Role == engine.Confirm && f.Answers[r.Address].Yes {
		e.Recorded = true
	}
	if f.IsAssumedDone(t, r.Address, w.env.AssumeDone) && !hasEntry(w.plan.Entries[:begun], r.Address) {
		e.Needed, e.Summary = false, "is assumed to be done: "+e.Summary
	}
	if !isOpen {
		return v, nil
	}
	e.Open = true
	w.warnOfRepetition(t, e, f.Open[r.Address])
	if e.Needed || t.Type.IsCommand() {
		return maybeResults(v), nil
	}
	attrs := evaluate.Attributes(v)
	if _, hasChanged := attrs["changed"]; hasChanged { // what needs no change may be the interrupted change itself
		attrs["changed"] = cty.UnknownVal(cty.Bool)
	}
	return cty.ObjectVal(attrs), nil
}

// refuseDecided stops the plan at a round that package next has refused.
func (w *planWalk) refuseDecided(err error, t *engine.Task, address string, at engine.Expr) error {
	return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeDrift, "Changed since the run stopped", evaluate.Sentence(err.Error()), address, at))
}

// planDoubtful adds the entry of a task that would fail in the present state. Its results
// are known only during the run.
func (w *planWalk) planDoubtful(t *engine.Task, r evaluate.Round, place engine.Place, begun int, before bool) cty.Value {
	why := "it would fail"
	if len(w.plan.Failed) > 0 {
		why = prose.OneLine(w.plan.Failed[0].Detail)
	}
	isPremature := w.awaitsFirstAnswer(w.plan.cause)
	if len(w.plan.Entries) == begun {
		e := w.newEntry(t, r.Address, place)
		w.number-- // it was counted when it was planned
		e.Number = w.number
		e.Host, _, _, _ = evaluate.TargetHost(t, r.Scope) // "" if it is not known
		w.plan.Entries = append(w.plan.Entries, *e)
	}
	if !isPremature {
		w.noteObstacle(t, begun)
	}
	w.plan.Failed, w.plan.cause = nil, nil
	e := &w.plan.Entries[begun]
	e.Later, e.Doubt = true, why
	if isPremature {
		e.Doubt, e.Verdict, e.Checks = "", world.Verdict{}, append(e.Checks, safetyLater)
	}
	e.Needed = e.Effect == engine.Change || e.Effect == engine.Destroy
	w.changed = before || e.Needed
	return evaluate.UnknownResults(t)
}

// awaitsFirstAnswer reports whether a safety rule has refused only because no member answers now, although the plan has
// started one by then. That happens if the run was interrupted while the whole cluster was stopped.
func (w *planWalk) awaitsFirstAnswer(cause error) bool {
	refusal, isRefusal := errors.AsType[*world.Refusal](cause)
	cluster := &w.world.Cluster
	hasAnswered := cluster.Known || cluster.Refused || cluster.Split || cluster.ID != ""
	if !isRefusal || hasAnswered || slices.ContainsFunc(refusal.Failed, func(c world.Check) bool { return c.ID != "Q0" }) {
		return false
	}
	for name, h := range w.world.Hosts {
		state := h.Units[w.program.Cluster.On(name).Unit]
		if state == "started" || state == "starting" {
			return true
		}
	}
	return false
}

// planRecorded adds the entry of a round that is done according to the journal; false if
// its lost results have to be read again.
func (w *planWalk) planRecorded(t *engine.Task, r evaluate.Round, l history.DoneLine, place engine.Place) (cty.Value, bool) {
	v, err := l.ResultsFor(t)
	if err != nil || l.Type != t.Type.Name || l.Place != place {
		return cty.NilVal, false
	}
	needsLost := !t.Type.Recalls() && w.rest(r.Scope).FindUsers(t, l.ListLost()).Exist()
	isFinishedRead := l.Status == outcome.OK && l.Effect == engine.Read
	if isFinishedRead && needsLost {
		return cty.NilVal, false
	}
	e := w.newEntry(t, r.Address, place)
	e.Host, e.Recorded, e.Skipped = l.Host, true, !l.HasResults()
	if t.Call != nil {
		e.Kind = CallEntry
	}
	e.Results = v
	w.warnOfLost(t, l, r.Scope)
	w.plan.Entries = append(w.plan.Entries, *e)
	return e.Results, true
}

// planUnfinishedRescue plans the rest of a phase's rescue.
func (w *planWalk) planUnfinishedRescue(ctx context.Context, ph *engine.Phase, s *engine.Scope) error {
	w.assumeState(ph, history.PhaseRescuing)
	w.addCleanupHeading(ph)
	number := w.number
	w.number += len(ph.Tasks)
	if err := w.planCleanup(ctx, ph, s, false); err != nil {
		return err
	}
	w.number = number
	w.past.AssumeRescued(history.PhaseLine{
		Key: w.position().Key(ph), Name: ph.Name, State: history.PhaseFailed,
		Tasks: evaluate.ListRepeated(ph, w.prefix), Remembers: evaluate.ListRemembered(ph, w.prefix),
	})
	return nil
}

// assumeBeginning applies the line with which a phase begins. cleanup has the entries that finish its rescue first.
func (w *planWalk) assumeBeginning(ph *engine.Phase, cleanup []Entry) error {
	if w.resumed == nil {
		return nil
	}
	now := next.Present{Types: w.env.Types, Cluster: &w.world.Cluster}
	for _, e := range cleanup {
		if e.mayChange() && e.Needed {
			r := history.PastRound{Address: e.Address, Type: e.Type, Host: e.Host, Effect: e.Effect, Place: e.Place, HasChanged: true}
			if e.Args != cty.NilVal {
				r.Args, _ = e.Args.UnmarkDeep()
			}
			now.Planned = append(now.Planned, r)
		}
	}
	b := w.position().Begin(ph, now)
	if b.Action == next.Refuse {
		return w.planRefusal(b.Decision)
	}
	w.assume(b.Line)
	return nil
}

// unreachableSince returns the error for which the host, or with "" the cluster, is not
// asked again; nil if it is.
func (m *planner) unreachableSince(host string) error {
	if m.resumed == nil {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.resumed.dead[host]
}

// rememberUnreachable remembers a host that did not answer, so that a plan of many tasks
// does not wait for it many times.
func (m *planner) rememberUnreachable(host string, err error) {
	if m.resumed != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.resumed.dead[host] = err
	}
}
