package systemd

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

type unitArgs struct {
	Unit          string `play:"unit,cluster,unit,nosecret" doc:"The unit, with its suffix."`
	State         string `play:"state,required" enum:"started stopped restarted reloaded masked unmasked enabled" doc:"The state to reach. restarted always stops and starts the unit; reloaded has a unit other than etcd's read its configuration again, and starts it if it does not run; unmasked does not start it; enabled lets the host start it at each boot, and changes nothing now."`
	Wait          *bool  `play:"wait" doc:"Wait until the unit is active. The first members of a new cluster become active only once there is a quorum, so start all of them with wait = false." default:"true"`
	AllowDowntime bool   `play:"allow_downtime" doc:"Allow a stop or restart that costs the cluster its quorum." default:"false"`

	OnlyWithoutQuorum bool `play:"only_without_quorum" doc:"Refuse to stop a member if the cluster has a quorum: for a stop that is only right because the quorum was lost." default:"false"`
	KeepRelease       bool `play:"keep_release" doc:"Refuse to restart a member that would come back with a different minor version of etcd, and to start or unmask a member that is more than one minor version away from another member." default:"false"`
	AllowNoCopy       bool `play:"allow_no_copy" doc:"Start a member even if its data needs a copy and there is not enough free space for the copy, or the data cannot be read. See the result data_copy." default:"false"`
}

// checksUnmasked reports whether the task checks the release behind the mask that it removes.
func (a unitArgs) checksUnmasked() bool { return a.State == "unmasked" && a.KeepRelease }

func (a unitArgs) deed(unknown map[string]bool) engine.Deed {
	return engine.Deed{Unit: a.Unit, IsVague: unknown["unit"], State: a.state(), AllowsDowntime: a.AllowDowntime, HasOwnRules: true}
}

func (a unitArgs) state() engine.UnitState { return engine.UnitState(a.State) }

func (a unitArgs) stops() bool { return a.state().Stops() }

func (a unitArgs) starts() bool { return a.state().Starts() }

func (a unitArgs) runner() etcdunit.Runner { return etcdunit.RunnerOf(a.Unit) }

func (a unitArgs) waits() bool { return a.Wait == nil || *a.Wait }

func usualOfUnit(a unitArgs) engine.Usual { return etcdunit.TraitsOf(a.Unit).Usual[a.State] }

type unitResults struct {
	ActiveState  string  `play:"active_state" doc:"The unit's ActiveState in systemd: active, inactive, failed, activating, and so on."`
	Changed      bool    `play:"changed" doc:"Whether anything had to be done."`
	InvocationID string  `play:"invocation_id" doc:"Identifies this start of the unit; empty if it was never started."`
	SubState     string  `play:"sub_state" doc:"The unit's SubState in systemd: running, dead, auto-restart, and so on."`
	Version      string  `play:"version" doc:"The version of etcd that the task has started a member with, such as 3.6.16; empty if the task has not started a member that had data, or if the version is unknown."`
	Release      string  `play:"release" doc:"The minor version, such as 3.6. A restart is refused if this differs from the minor version in the plan."`
	DataCopy     *string `play:"data_copy" doc:"The directory with a copy of the member's data from before the start; null if there is none. A member that is started while a quorum serves without it may be overwritten by the leader's snapshot. So its data is copied first, unless its history is shown to be a prefix of the cluster's. The copy counts towards the timeout of the task, and etcdplay purge removes it."`
}

func planUnit(p engine.Planning, a unitArgs, s unitState) (engine.Planned, unitResults) {
	name, target := a.Unit, a.State
	if p.Unknown["unit"] {
		name = plans.KnownLater
	}
	if p.Unknown["state"] {
		target = plans.KnownLater
	}
	unknown := []string{"active_state", "invocation_id", "sub_state"}
	if !p.Observed || p.Unknown["unit"] || p.Unknown["state"] {
		return engine.Planned{
			Needed: true, Summary: fmt.Sprintf("%s -> %s", name, target), Unknown: append(unknown, "changed", "version", "release", "data_copy"),
		}, unitResults{}
	}
	switch {
	case s.satisfies(a) && a.State == "enabled" && isUnmaskedByPlan(p, a.Unit): // a mask hides whether it is enabled
		return engine.Planned{Needed: true, Summary: a.Unit + ": start it at each boot", Unknown: append(unknown, "changed")}, unitResults{}
	case s.satisfies(a) && a.State == "enabled":
		return engine.Planned{Summary: a.Unit + ": not disabled"}, s.results(false)
	case a.State == "enabled": // an earlier task of the plan may enable it too
		return engine.Planned{Needed: true, Summary: a.Unit + ": start it at each boot", Details: a.listNotes(), Unknown: append(unknown, "changed")}, unitResults{Changed: true}
	case s.satisfies(a) && a.State == "masked":
		return engine.Planned{Summary: a.Unit + ": already stopped and masked"}, s.results(false)
	case s.satisfies(a) && a.State == "unmasked":
		return engine.Planned{Summary: a.Unit + ": not masked"}, s.results(false)
	case a.State == "masked" && s.phase() == stopped, a.State == "unmasked":
		return engine.Planned{Needed: true, Summary: fmt.Sprintf("%s: %s -> %s", a.Unit, s.describe(), a.State), Unknown: unknown}, unitResults{Changed: true}
	case s.satisfies(a) && s.Active == "failed":
		return engine.Planned{Summary: a.Unit + ": already stopped (failed)"}, s.results(false)
	case s.satisfies(a):
		return engine.Planned{Summary: fmt.Sprintf("%s: already %s", a.Unit, s.describe())}, s.results(false)
	}
	planned := engine.Planned{Needed: true, Summary: fmt.Sprintf("%s: %s -> %s", a.Unit, s.describe(), target), Unknown: unknown}
	if s.Member {
		planned.Action = memberAction(a, s, p.Host)
	}
	var r unitResults
	if s.Member && a.starts() {
		r = s.Next.describe(p, a, &planned)
		s.risk.warn(&p.World.Cluster, &planned)
		planned.Unknown = append(planned.Unknown, "data_copy")
	}
	planned.Details = append(planned.Details, a.listNotes()...)
	if s.NeedReload && !a.stops() && etcdunit.TraitsOf(a.Unit).IsUnit {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: "unit files have changed, but systemd has not reloaded them; the unit will start with the old ones"})
	}
	if a.State != "restarted" && !a.reloads() {
		// The unit may reach the state by itself: a member that was removed from its
		// cluster exits, and a unit that fails is started again.
		planned.Unknown = append(planned.Unknown, "changed")
	}
	r.Changed = true
	return planned, r
}

// listNotes says what else the supervisor does to reach the state.
func (a unitArgs) listNotes() []engine.Detail {
	note := etcdunit.TraitsOf(a.Unit).Notes[a.State]
	if note == "" {
		return nil
	}
	return []engine.Detail{{Name: "note", Value: note}}
}

func isUnmaskedByPlan(p engine.Planning, unit string) bool {
	if p.World == nil || p.World.Hosts[p.Host] == nil {
		return false
	}
	masked, planned := p.World.Hosts[p.Host].Masked[unit]
	return planned && !masked
}

// phrase returns the words for a change that is not the start or stop of a member that serves.
func (a unitArgs) phrase(p engine.Planning, s unitState) (words string, isPreparation bool) {
	name := a.Unit
	switch {
	case p.Unknown["unit"]:
		name = "a unit"
	case a.Unit == p.Cluster.Unit:
		name = "etcd"
	}
	verb := map[string]string{
		"started": "start", "stopped": "stop", "restarted": "restart", "reloaded": "reload",
		"masked": "stop and mask", "unmasked": "unmask", "enabled": "enable", "": "start, stop or restart",
	}[a.State]
	if a.State == "masked" && p.Observed && s.phase() == stopped {
		verb = "mask"
	}
	return verb + " " + name, name == "etcd" && verb == "unmask"
}

// memberAction is what the change does to the member that the unit runs.
func memberAction(a unitArgs, s unitState, host string) engine.Action {
	if a.stops() && s.phase() != running {
		return engine.Action{} // it does not serve, so nothing is lost with it
	}
	return a.state().ActionOn(host)
}

func footprintOfUnit(_ context.Context, _ engine.Look, a unitArgs, _ unitState) engine.Footprint {
	if (a.State != "masked" && a.State != "unmasked") || !etcdunit.TraitsOf(a.Unit).IsUnit {
		return engine.Footprint{}
	}
	return engine.FootprintOf(etcdunit.MaskPath(a.Unit))
}

func guardUnit(host string, a unitArgs, s unitState, w *world.World) world.Verdict {
	var v world.Verdict
	switch {
	case !s.Member, s.satisfies(a), a.stops() && s.phase() == stopped:
		return v
	case a.State == "restarted", a.stops():
		v = w.Cluster.MayStop(host, a.Unit, a.AllowDowntime)
		v.Stops = true
		if a.OnlyWithoutQuorum {
			v.Checks = append(v.Checks, w.Cluster.StillLost())
		}
	}
	if a.stops() {
		return v
	}
	if _, planned := w.Host(host).Masked[a.Unit]; a.starts() && s.Masked && !planned {
		v.Checks = append(v.Checks, world.Check{
			ID: "can-start", Text: fmt.Sprintf("%s on %s is masked, so it cannot start", a.Unit, host),
			Help: "check that no old data or configuration would come back with it, then run on that host: " + a.runner().DescribeUnmask(s.mask),
		})
	}
	if a.State == "restarted" || (a.State == "started" && s.phase() != starting) { // else it has a process, and the task only waits for it
		v.Checks = append(v.Checks, s.checkData(&w.Cluster, host, a.Unit)...)
		if planned := w.Hosts[host]; s.Read && (planned == nil || planned.Files == nil) { // else the plan may change the settings first
			v.Checks = append(v.Checks, w.Cluster.MayStartNew(host, a.Unit, s.Initial, s.Data).Checks...)
		}
	}
	if s.risk.threatensInModel(&w.Cluster) {
		v.Checks = append(v.Checks, s.risk.check(a)...)
	}
	if a.State != "enabled" {
		v.Checks = append(v.Checks, s.Next.check(host, a, w)...)
	}
	if s.Forces != "" || s.Unclear != "" {
		v.Checks = append(v.Checks, world.Unforced(a.Unit, s.Forces, s.Unclear))
	}
	return v
}
