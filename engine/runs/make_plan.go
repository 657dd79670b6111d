package runs

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// MakePlan plans what a run of p would do. It reads from the cluster and the hosts, and
// changes nothing. The same answers give the same plan, byte for byte. What would stop the
// run is in Plan.Failed; an error means that no plan could be made at all.
func MakePlan(ctx context.Context, p *engine.Program, env Env) (*Plan, error) {
	return planner.MakeNew(ctx, p, env.forPlan())
}

// PlanResume plans what resuming r would still do: finished tasks are Recorded, tasks that
// were begun and not ended are Open, and the others are planned from the present state. It
// changes nothing and holds no lock. A task that would fail in the present state does not
// end such a plan if the resumed run may wait for what is missing now: its entry says so in
// Doubt. A refusal that is certain is in Plan.Failed. The error wraps ErrDrift if the run does not belong to this program.
func PlanResume(ctx context.Context, p *engine.Program, env Env, r *Record, accept bool) (*Plan, error) {
	return planPastRun(ctx, p, env, r, accept, false)
}

// PlanAbort plans what closing r would do: its tasks that are done or begun, and then the
// rescue of the phase in which it stopped. It changes nothing and holds no lock. The error
// wraps ErrDrift if the run does not belong to this program.
func PlanAbort(ctx context.Context, p *engine.Program, env Env, r *Record, accept bool) (*Plan, error) {
	return planPastRun(ctx, p, env, r, accept, true)
}

func planPastRun(ctx context.Context, p *engine.Program, env Env, r *Record, accept, closes bool) (*Plan, error) {
	payloads, err := journal.Read(r.Dir)
	if err != nil {
		return nil, history.ExplainUnreadable(r.Dir, r.Identity.ID, err)
	}
	left := newRunner(p, env, nil, nil)
	if left.state, err = history.Replay(payloads); err != nil {
		return nil, err
	}
	var notes []Note
	if evaluate.ChangesCluster(p) && r.TakenOverBy == nil {
		notes = ReadNotes(ctx, p, env)
	}
	left.aborting = closes
	left.learnOfOthers(r, notes, env.StateDir)
	changed, err := left.findChanges(accept)
	if err != nil {
		return nil, err
	}
	left.edits.Playbook = len(changed) > 0
	if err := left.checkAssumedDone(); err != nil {
		return nil, err
	}
	env.Identity = r.Identity
	comparesMembers := !closes && left.comparesMembersAtStart()
	plan, err := planner.MakeRest(ctx, p, env.forPlan(), planner.Past{
		State: left.state, Others: left.outside, Edits: left.edits, Aborts: closes, Format: left.format,
	})
	if err == nil && comparesMembers {
		left.refuseDriftInPlan(plan)
	}
	if err == nil && closes {
		left.env.Identity = r.Identity
		left.noteStagedInPlan(ctx, plan)
	}
	if err == nil && env.Approved != nil && !closes {
		left.scrub.AddPlan(plan)
		err = planner.RefuseUnapprovedRest(env.Approved, plan, left.state, left.format)
	}
	return plan, err
}

// ReadOnlyLook returns read-only access to the cluster and the hosts of p, for a command that
// runs no playbook. It uses Host, Dial and Kept of env; Host may be nil. The copies of the Look share its decisions.
func ReadOnlyLook(p *engine.Program, env Env) engine.Look {
	env.decisions = &engine.Decisions{}
	return env.access().NewLook(p, nil)
}

// access returns the part of env that only reads.
func (env Env) access() observe.Access {
	a := observe.Access{
		Identity: env.Identity, StateDir: env.StateDir, Version: env.Version,
		Prepare: env.Prepare, Dial: env.Dial, Survey: env.Survey, Kept: env.Kept, Decisions: env.decisions,
	}
	if env.Host != nil {
		a.Host = func(ctx context.Context, spec engine.HostSpec) (conn.Reader, error) {
			h, err := env.Host(ctx, spec)
			if err != nil {
				return nil, err
			}
			return observe.ReadOnly{Reader: h}, nil
		}
	}
	return a
}

func (env Env) containment() evaluate.Containment {
	return evaluate.Containment{Rehearsal: env.Identity.Rehearsal, Scenario: env.Scenario, StateDir: env.StateDir}
}

func (env Env) forPlan() planner.Env {
	return planner.Env{
		Access: env.access(), Containment: env.containment(), Data: env.Data, SimpleTokens: env.SimpleTokens,
		Types: env.Types, Prober: env.Prober, Report: env.reportObservation, AssumeDone: env.AssumeDone, GuardNeighbours: env.GuardNeighbours,
	}
}

// reportObservation is planner.Env.Report for env.Looking.
func (env Env) reportObservation(e Entry, l *engine.Look) (end func()) {
	tell := func(kind EventKind, message string, done, total int64) {
		if env.Looking != nil {
			env.Looking(Event{
				Time: env.now(), Kind: kind, RunID: env.Identity.ID, Address: e.Address, Type: e.Type, Effect: e.Effect,
				Host: e.Host, Entry: &e, Message: message, Done: done, Total: total,
			})
		}
	}
	l.Say = func(format string, args ...any) {
		tell(TaskProgress, prose.OneLine(fmt.Sprintf(format, args...)), 0, 0)
	}
	l.Progress = func(done, total int64) { tell(TaskProgress, "", done, total) }
	tell(TaskStart, "", 0, 0)
	return func() { tell(TaskEnd, "", 0, 0) }
}
