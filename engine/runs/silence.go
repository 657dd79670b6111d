package runs

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Most surveys of a run do not wait again for an endpoint that is known to be silent. Its member then counts as not
// serving, which is the safe side for a start, an addition or a promotion. This file has the decisions for which that
// is not the safe side.

// modelPolicy is for the surveys that the engine makes before the task.
func (x *taskRun) modelPolicy() engine.SilencePolicy {
	if x.rollsBack() {
		return engine.AwaitSilent
	}
	return engine.SkipSilent
}

// taskPolicy is for the surveys that the task makes itself.
func (x *taskRun) taskPolicy() engine.SilencePolicy {
	if x.rollsBack() || x.effect == engine.Destroy {
		return engine.AwaitSilent
	}
	return engine.SkipSilentIfQuorum
}

// lacksFullSurvey reports whether the verdict needs a survey that has waited for every endpoint, and the last survey has not.
func (x *taskRun) lacksFullSurvey(v world.Verdict) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.t.Type.Surveyed && x.world.Cluster.Abridged && x.needsFullSurvey(v)
}

func (x *taskRun) needsFullSurvey(v world.Verdict) bool {
	stops := v.Stops || v.Interrupts != ""
	destroys := x.effect == engine.Destroy || x.t.Type.Purpose == engine.RemovesMember
	needsLostQuorum := slices.ContainsFunc(v.Checks, func(c world.Check) bool { return c.ID == "Q12" })
	return !v.OK() || stops || destroys || needsLostQuorum
}

// probesSpareFirst reports whether a start probe on a host without a member precedes the change. That probe stops no
// member, so the full wait is left to confirmGuard, which follows the probe.
func (x *taskRun) probesSpareFirst() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.probe.Host != "" && x.world.Cluster.OnHost(x.probe.Host) == nil
}

// checkReturned refuses to stop a member that the plan removes as failed, and that serves again. After the stop, the
// guard of the removal could no longer see that. The caller holds mu.
func (x *taskRun) checkReturned() []world.Check {
	m := x.world.Cluster.OnHost(x.host)
	if m == nil || x.rollsBack() || !slices.Contains(x.state.Head.RemovesAsFailed, m.ID) {
		return nil
	}
	var state string
	switch {
	case m.Health == world.Healthy:
		state = " serves again"
	case m.Hidden:
		state = " may serve (" + m.Why + ")"
	default:
		return nil
	}
	return []world.Check{{
		ID:   "Q7",
		Text: m.Label() + state + ", but this run would stop it and remove it as failed",
		Help: "to remove the member anyway, start a new run with even_if_healthy",

		NeedsAbort: true,
	}}
}

// listRemovedAsFailed returns the IDs of the members that the plan may remove only because they do not serve.
func listRemovedAsFailed(plan *Plan) (ids []string) {
	recovered := (&world.World{Cluster: plan.Cluster}).Clone()
	for i := range recovered.Cluster.Members {
		recovered.Cluster.Members[i].Health = world.Healthy
	}
	for _, e := range lists.Filter(plan.Entries, isCertainRemoval) {
		args, _ := e.Args.UnmarkDeep()
		v := e.Definition.Guard(e.Host, args, engine.State{}, recovered)
		lacksConsent := slices.ContainsFunc(v.Checks, func(c world.Check) bool { return c.ID == "Q7" && !c.Holds })
		m := plan.Cluster.OnHost(v.Interrupts)
		hasFailed := m != nil && m.Name != "" && m.Health != world.Healthy
		if hasFailed && lacksConsent {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func isCertainRemoval(e Entry) bool {
	removes := e.Definition != nil && e.Definition.Purpose == engine.RemovesMember
	runs := e.Needed && !e.Skipped && !e.Perhaps && e.Place == engine.InPhase
	return removes && runs && e.Args.IsWhollyKnown()
}

// listSilentHosts returns the hosts of the members for which the plan has waited in vain.
func listSilentHosts(plan *Plan) []string {
	silent := lists.Filter(plan.Cluster.Members, func(m world.Member) bool { return m.Silent })
	return lists.Map(silent, func(m world.Member) string { return m.Host })
}
