package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A start probe is the first part of a member's removal. It comes after the guard, the hooks and the intent of that
// task, so a resume or an abort finds its host in the open intent. The guard is asked again after it.

// findProbe sets the probe that precedes the task. errGone means that the member has to be stopped again first.
func (x *taskRun) findProbe(ctx context.Context) error {
	if x.env.Prober == nil || !x.removesMember() {
		return nil
	}
	e, err := x.findEntry(ctx)
	if err != nil {
		return err
	}
	probe := planner.ProbeBefore(e)
	if planned := x.planned[x.address]; planned != nil && planner.HasProvisionalProbe(planned) && probe.WhyNot != "" {
		x.warn(planner.WarnOfNoProbe(probe))
	}
	if probe.Host == "" || probe.WhyNot != "" {
		return nil
	}
	x.probe = probe
	there, hands, err := x.moveTo(ctx, probe.Host)
	if err != nil {
		return err
	}
	return there.checkEffects(ctx, hands.Look)
}

func (x *taskRun) removesMember() bool {
	return x.t.Type.Purpose == engine.RemovesMember && x.place == engine.InPhase && !x.inHook()
}

// findEntry returns the task's entry in the plan. A resumed run has no plan, and a plan lacks the rounds of a loop
// whose list it did not know, and the values that a template gets from earlier tasks. Then the rest of the run is planned now.
func (x *taskRun) findEntry(ctx context.Context) (*Entry, error) {
	if e := x.planned[x.address]; e != nil && !planner.HasProvisionalProbe(e) {
		return e, nil
	}
	rest, err := x.planAhead(ctx)
	if err != nil {
		return nil, err
	}
	x.scrub.AddPlan(rest) // a failed probe may quote its files
	for i := range rest.Entries {
		if rest.Entries[i].Address == x.address {
			return &rest.Entries[i], nil
		}
	}
	x.warn(engine.Diagnostic{
		Severity: engine.Warning, Summary: "The start of a new member is not probed",
		Detail: "The tasks after " + x.address + " cannot be planned yet, so it is not known whether they add a member.",
	})
	return &Entry{}, nil
}

// moveTo returns the task as if it ran on a host, and its access to that host.
func (x *taskRun) moveTo(ctx context.Context, name string) (*taskRun, engine.Hands, error) {
	there := *x
	spec, found := evaluate.FindHost(x.runWalk.program, name)
	if !found {
		return nil, engine.Hands{}, fmt.Errorf("the inventory has no host %q", name)
	}
	there.host, there.spec = name, spec
	host, err := there.connectHost(ctx)
	if err != nil {
		return nil, engine.Hands{}, err
	}
	return &there, engine.Hands{Look: there.readOnlyLook(host), Host: host}, nil
}

// guardProbe refuses to probe the host of a healthy voter, since a probe stops etcd. A member that only may be serving
// gets its hooks. The guard of the removal has not counted on that member.
func (x *taskRun) guardProbe(v *world.Verdict) error {
	host := x.probe.Host
	if host == "" {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if evaluate.HasHealthyVoter(&x.world.Cluster, host) {
		return &world.Refusal{Failed: []world.Check{{
			ID: "can-start", NeedsAbort: true,
			Text: "the member on " + host + " serves again, so the start of its replacement cannot be probed",
			Help: "start a new run if you still want to replace the member",
		}}}
	}
	v.Interrupts = cmp.Or(v.Interrupts, evaluate.FindInterrupted(x.runner.program, &x.world.Cluster, host, world.Verdict{Stops: true}))
	return nil
}

// makeProbe makes the probe, and records the task's failure if it fails.
func (x *taskRun) makeProbe(ctx context.Context) error {
	there, hands, err := x.moveTo(ctx, x.probe.Host)
	if err == nil {
		say := hands.Say
		hands.Say = func(format string, args ...any) { // the probe announces each of its steps
			killPoint("probe: " + format)
			say(format, args...)
		}
		err = x.env.Prober.Probe(ctx, hands, x.probe)
	}
	if err == nil {
		err = x.env.Lease.Check(ctx)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(err, conn.ErrOutcomeUnknown): // the intent stays open
		return x.recordOutcome(history.EffectUnknown, err)
	case there != nil:
		err = cmp.Or(there.recordUndone(ctx, hands.Look), err)
	}
	return x.recordOutcome(history.EffectNone, err)
}

// recordUndone records that a failed probe has undone the stop of the member, so that the run does not list that
// among its changes.
func (x *taskRun) recordUndone(ctx context.Context, look engine.Look) error {
	gone, _ := x.lostEffects(ctx, look, true) // a resume asks the host again
	if len(gone) == 0 {
		return nil
	}
	x.mu.Lock()
	x.effects.gone = gone
	x.mu.Unlock()
	_, err := x.rewind()
	return err
}

// withdrawProbe ends the probe that an earlier process has begun on a host, if host is not "". What a probe leaves
// does no harm, so a lost host must not keep the run from being closed.
func (x *taskRun) withdrawProbe(ctx context.Context, host string) {
	if host == "" || x.env.Prober == nil {
		return
	}
	_, hands, err := x.moveTo(ctx, host)
	if err == nil {
		err = x.env.Prober.Withdraw(ctx, hands)
	}
	if err != nil {
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "The start probe on " + host + " may not be cleaned up",
			Detail: fmt.Sprintf("The cause: %v. An interrupted probe leaves etcd masked. The next replacement on that host cleans up first.", err),
		})
	}
}
