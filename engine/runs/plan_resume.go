package runs

import (
	"context"
	"errors"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// PlanResume plans what resuming r would still do: finished tasks are Recorded, tasks that
// were begun and not ended are Open, and the others are planned from the present state. It
// changes nothing and holds no lock. A task that would fail in the present state does not
// end such a plan, because the resumed run may wait for what is missing now: its entry says
// so in Doubt. The error wraps ErrDrift if the run does not belong to this program.
func PlanResume(ctx context.Context, p *engine.Program, env Env, r *Record, accept bool) (*Plan, error) {
	return planPastRun(ctx, p, env, r, accept, false)
}

func planPastRun(ctx context.Context, p *engine.Program, env Env, r *Record, accept, closes bool) (*Plan, error) {
	payloads, err := journal.Read(r.Dir)
	if err != nil {
		return nil, errorf(ErrState, "run %s: %w", r.Identity.ID, err)
	}
	left := newRunner(p, env, nil, nil)
	if left.past, err = readLines(payloads); err != nil {
		return nil, err
	}
	if _, err := left.findChanges(accept); err != nil {
		return nil, err
	}
	env.Identity = r.Identity
	m := newPlanner(p, env)
	m.resumed = &pastRun{past: left.past, dead: map[string]error{}, closes: closes}
	plan, err := m.make(ctx, p)
	if err == nil && env.Approved != nil && !closes {
		err = refuseUnapprovedRest(env.Approved, plan, left.past, left.scrub)
	}
	return plan, err
}

// pastRun is an earlier run, for the plan of its resume or abort.
type pastRun struct {
	past *journalState
	dead map[string]error // hosts that did not answer, by name; "" is the cluster
	// closes: the run is closed by an abort, and not resumed.
	closes bool
}

// planPastRound plans one round of an earlier run.
func (w *planWalk) planPastRound(ctx context.Context, t *engine.Task, r round, place engine.Place, perhaps bool) (cty.Value, error) {
	f := w.resumed.past
	l, done := f.done[r.address]
	if done && place == l.Place {
		if v, ok := w.planRecorded(t, r, l, place); ok {
			return v, nil
		}
	}
	_, isOpen := f.open[r.address]
	if w.resumed.closes && place == engine.InPhase && t.Call == nil && !done {
		if !isOpen {
			return cty.NilVal, errAborted
		}
		return w.planClosingRound(t, r, place), nil
	}
	begun, before := len(w.plan.Entries), w.changed
	v, err := w.planFreshRound(ctx, t, r, place, perhaps)
	if err != nil && !errors.Is(err, errPlanned) {
		return cty.NilVal, err
	}
	if err != nil {
		v = w.planDoubtful(t, r, place, begun, before)
	}
	e := &w.plan.Entries[begun]
	if t.Type.Role == engine.Confirm && f.answers[r.address].Yes {
		e.Recorded = true
	}
	if !isOpen || t.Call != nil {
		return v, nil
	}
	e.Open = true
	if e.Needed {
		v = maybeResults(v)
	}
	return v, nil
}

// planDoubtful adds the entry of a task that would fail in the present state. Its results
// are known only during the run.
func (w *planWalk) planDoubtful(t *engine.Task, r round, place engine.Place, begun int, before bool) cty.Value {
	why := "it would fail"
	if len(w.plan.Failed) > 0 {
		why = oneLine(w.plan.Failed[0].Detail)
	}
	w.plan.Failed, w.plan.cause = nil, nil
	if len(w.plan.Entries) == begun {
		e := w.newEntry(t, r.address, place)
		w.number-- // it was counted when it was planned
		e.Number = w.number
		e.Host, _, _, _ = targetHost(t, r.scope) // "" if it is not known
		w.plan.Entries = append(w.plan.Entries, *e)
	}
	e := &w.plan.Entries[begun]
	e.Later, e.Doubt = true, why
	e.Needed = e.Effect == engine.Change || e.Effect == engine.Destroy
	w.changed = before || e.Needed
	return unknownResults(t)
}

// planRecorded adds the entry of a round that is done according to the journal; false if
// its results have to be read again.
func (w *planWalk) planRecorded(t *engine.Task, r round, l doneLine, place engine.Place) (cty.Value, bool) {
	v, err := l.Results.Decode()
	if err != nil || l.Type != t.Type.Name {
		return cty.NilVal, false
	}
	walk := runWalk{program: w.program, prefix: w.prefix}
	withheld := len(l.Results.Sensitive) > 0
	if (t.Type.Volatile || withheld) && l.Status == OK && walk.isStillNeeded(t, w.resumed.past) && t.Type.Effect == engine.Read {
		return cty.NilVal, false
	}
	e := w.newEntry(t, r.address, place)
	e.Host, e.Recorded, e.Skipped = l.Host, true, l.Status != OK
	if t.Call != nil {
		e.Kind = CallEntry
	}
	if e.Skipped {
		e.Results = nullResults(t, Skipped)
	} else if e.Results, err = convertResults(t, v); err != nil {
		return cty.NilVal, false
	} else if withheld {
		e.Results = unknownResults(t)
	}
	w.plan.Entries = append(w.plan.Entries, *e)
	return e.Results, true
}

// planUnfinishedRescue plans the rest of a phase's rescue, after which the phase begins
// again.
func (w *planWalk) planUnfinishedRescue(ctx context.Context, ph *engine.Phase, key string, s *engine.Scope) error {
	f := w.resumed.past
	if !f.hasUnfinishedRescue(ph, w.prefix, key) {
		return nil
	}
	if f.phases[key].State == phaseFailed {
		f.addPhase(phaseLine{Key: key, Name: ph.Name, State: phaseRescuing})
	}
	w.addPhaseHeading(ph)
	number := w.number
	w.number += len(ph.Tasks)
	if err := w.planCleanup(ctx, ph, s); err != nil {
		return err
	}
	w.number = number
	again := phaseLine{Key: key, Name: ph.Name, State: phaseFailed, Tasks: listRepeated(ph, w.prefix)}
	f.addPhase(again)
	delete(f.failed, key)
	deleteTasks(f.open, again.Tasks)
	deleteTasks(f.done, again.Tasks)
	return nil
}

// unreachableSince returns the error for which the host, or with "" the cluster, is not
// asked again; nil if it is.
func (m *planner) unreachableSince(host string) error {
	if m.resumed == nil {
		return nil
	}
	return m.resumed.dead[host]
}

// rememberUnreachable remembers a host that did not answer, so that a plan of many tasks
// does not wait for it many times.
func (m *planner) rememberUnreachable(host string, err error) {
	if m.resumed != nil {
		m.resumed.dead[host] = err
	}
}
