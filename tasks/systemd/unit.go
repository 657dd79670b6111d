package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Unit brings a unit into a state.
func Unit() *engine.Type {
	return engine.Define(engine.Spec[unitArgs, unitState, unitResults]{
		Name: "systemd_unit",
		Doc: "Starts, stops, restarts, masks, unmasks or enables a unit. A masked unit is stopped, and nothing can start it, " +
			"not even a reboot, until it is unmasked. A unit that systemd keeps restarting after failures counts as " +
			"neither started nor stopped. Stopping or restarting a healthy member is refused if the cluster would lose its " +
			"quorum. Starting or unmasking a member whose settings force a new cluster is always refused. Before a restart, the " +
			"program and the settings on the host are compared with those that the member runs. What differs is named in the plan. The " +
			"restart is refused if the member would not come back, or if the step to another release is not safe. Under kubeadm, the unit " +
			"etcd.static-pod stands for etcd's pod: the node's API server is stopped and started with it, and a restart waits until that is ready.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: 2 * time.Minute, Surveyed: true,
		Usual: engine.Usual{Seconds: 0.4}, UsualOf: usualOfUnit,
		Sets: []string{"unit"}, Gone: goneUnit,
		Observe: observeStart, Plan: planUnit, Guard: guardUnit, Apply: applyUnit,
		Settle: settleUnit, Verify: verifyUnit, Advance: advanceUnit,
		Footprint: footprintOfUnit,
	})
}

type unitArgs struct {
	Unit          string `play:"unit,required,unit,nosecret" doc:"The unit, with its suffix."`
	State         string `play:"state,required" enum:"started stopped restarted masked unmasked enabled" doc:"The state to reach. restarted always stops and starts the unit; unmasked does not start it; enabled lets the host start it at each boot, and changes nothing now."`
	Wait          *bool  `play:"wait" doc:"Wait until the unit is active. The first members of a new cluster become active only once there is a quorum, so start all of them with wait = false." default:"true"`
	AllowDowntime bool   `play:"allow_downtime" doc:"Allow a stop or restart that costs the cluster its quorum." default:"false"`

	OnlyWithoutQuorum bool `play:"only_without_quorum" doc:"Refuse to stop a member if the cluster has a quorum: for a stop that is only right because the quorum was lost." default:"false"`
	KeepRelease       bool `play:"keep_release" doc:"Refuse to restart a member that would come back with another minor release of etcd." default:"false"`
}

// stops reports whether the unit must not run after the task.
func (a unitArgs) stops() bool { return a.State == "stopped" || a.State == "masked" }

// starts reports whether the task starts something.
func (a unitArgs) starts() bool { return a.State == "started" || a.State == "restarted" }

func (a unitArgs) runner() etcdunit.Runner { return etcdunit.RunnerOf(a.Unit) }

func (a unitArgs) waits() bool { return a.Wait == nil || *a.Wait }

func usualOfUnit(a unitArgs) engine.Usual {
	if a.Unit == engine.StaticPod {
		return map[string]engine.Usual{
			"masked": {Seconds: 6}, "stopped": {Seconds: 6}, "started": {Seconds: 8, PerGiB: 1}, "restarted": {Seconds: 22, PerGiB: 1},
		}[a.State]
	}
	return map[string]engine.Usual{
		"masked": {Seconds: 0.7}, "unmasked": {Seconds: 0.9},
		"started": {Seconds: 0.4, PerGiB: 1}, "restarted": {Seconds: 1.7, PerGiB: 1},
	}[a.State]
}

type unitResults struct {
	ActiveState  string `play:"active_state" doc:"The unit's ActiveState in systemd: active, inactive, failed, activating, and so on."`
	Changed      bool   `play:"changed" doc:"Whether anything had to be done."`
	InvocationID string `play:"invocation_id" doc:"Identifies this start of the unit; empty if it was never started."`
	SubState     string `play:"sub_state" doc:"The unit's SubState in systemd: running, dead, auto-restart, and so on."`
	Version      string `play:"version" doc:"The version of etcd that the task has started a member with, such as 3.6.16; empty if it has started none that had data, or if that is unknown."`
	Release      string `play:"release" doc:"The minor release of that version, such as 3.6. A restart with another one than the plan has shown is refused."`
}

type unitState struct {
	Active     string `json:"active"` // ActiveState; "" if not looked at
	Sub        string `json:"sub"`
	Invocation string `json:"invocation"`
	PID        int    `json:"pid"`
	NeedReload bool   `json:"need_reload"`
	Notifies   bool   `json:"tells"`             // it becomes active only when its process reports that it is ready
	Member     bool   `json:"member"`            // it is the unit that the cluster's members run as
	Forces     string `json:"forces"`            // the setting that would force a new cluster; "" if there is none
	Unclear    string `json:"unclear,omitempty"` // why that cannot be determined; "" if it can
	Initial    string `json:"initial,omitempty"` // initial-cluster-state of the next start; "" if it is absent
	Read       bool   `json:"read,omitempty"`    // Initial is known
	Masked     bool   `json:"masked,omitempty"`
	Disabled   bool   `json:"disabled,omitempty"` // it has a section [Install], and no boot starts it
	Held       bool   `json:"held,omitempty"`     // until systemd has read the mask
	Result     string `json:"result,omitempty"`   // how its last process ended; success while it runs

	Data world.Data `json:"data"` // of the member's data directory; read only if the member is to be started
	Next nextStart  `json:"next"` // likewise, and if it has run before

	start etcdunit.Start
	mask  string // the file of this program's mask
}

// phase is what a unit's states in systemd mean for a task.
type phase int

const (
	stopped  phase = iota // no process; a failed unit counts as stopped
	running               // active
	starting              // has a process that has not reported yet that it is ready
	looping               // has failed, and systemd will start it again
	stopping
)

func (s unitState) phase() phase {
	switch s.Active {
	case "active", "reloading", "refreshing":
		return running
	case "activating":
		if s.Sub == "auto-restart" || s.Sub == "auto-restart-queued" {
			return looping
		}
		return starting
	case "inactive", "failed", "maintenance":
		if s.PID == 0 {
			return stopped
		}
	}
	return stopping
}

// describe returns the state as a plan shows it.
func (s unitState) describe() string {
	switch {
	case s.phase() == running && s.Sub != engine.Parked:
		return "started"
	case s.Active == "inactive" && s.Masked:
		return "masked"
	case s.Active == "inactive":
		return "stopped"
	case s.Active == "failed":
		return "failed"
	}
	return s.Active + " (" + s.Sub + ")"
}

// satisfies reports whether the unit is in the wanted state.
func (s unitState) satisfies(a unitArgs) bool {
	switch a.State {
	case "started":
		return s.phase() == running && s.Sub != engine.Parked || s.phase() == starting && !a.waits()
	case "stopped":
		return s.phase() == stopped
	case "masked":
		return s.phase() == stopped && s.Masked && (!s.NeedReload || s.Held) // else the mask may be gone after a reload
	case "unmasked":
		return !s.Masked
	case "enabled":
		return !s.Disabled
	}
	return false // restarted: always restart it
}

func (s unitState) results(changed bool) unitResults {
	return unitResults{ActiveState: s.Active, Changed: changed, InvocationID: s.Invocation, SubState: s.Sub}
}

// resultsAfter returns the results of a change that began in the state before.
func (s unitState) resultsAfter(before unitState) unitResults {
	r := s.results(true)
	r.Version, r.Release = before.Next.Version, releaseOf(before.Next.Version)
	return r
}

func stateOf(u conn.Unit) unitState {
	return unitState{
		Active: u.ActiveState, Sub: u.SubState, Invocation: u.InvocationID, PID: u.MainPID, NeedReload: u.NeedDaemonReload, Held: u.Held,
		Result: u.Result, Disabled: u.UnitFileState == "disabled",
		Notifies: u.Type == "notify" || u.Type == "notify-reload",
	}
}

func observeUnit(ctx context.Context, l engine.Look, a unitArgs) (unitState, error) {
	_, s, err := lookAtUnit(ctx, l, a)
	return s, err
}

func lookAtUnit(ctx context.Context, l engine.Look, a unitArgs) (conn.Unit, unitState, error) {
	u, err := readUnit(ctx, l.Host, a.Unit)
	return u, a.stateIn(l.Cluster, u), err
}

func (a unitArgs) stateIn(c engine.Cluster, u conn.Unit) unitState {
	s := stateOf(u)
	s.Member, s.Masked, s.mask = a.Unit == c.Unit, etcdunit.IsMasked(u), etcdunit.FindMask(u)
	return s
}

// observeStart also reads the settings and the data that a member would start with.
// An unmasked member may be started by the next boot.
func observeStart(ctx context.Context, l engine.Look, a unitArgs) (unitState, error) {
	if a.Unit != l.Cluster.Unit || a.stops() {
		return observeUnit(ctx, l, a)
	}
	if !a.starts() {
		u, s, err := lookAtUnit(ctx, l, a)
		if err == nil && !s.satisfies(a) {
			err = s.readSettings(ctx, l, u)
		}
		return s, err
	}
	var data world.Data
	looked := make(chan error, 1)
	go func() {
		var err error
		data, err = dataOf(ctx, l, a.State == "started")
		looked <- err
	}()
	u, s, err := lookAtUnit(ctx, l, a)
	if err == nil && !s.satisfies(a) {
		err = s.readSettings(ctx, l, u)
	}
	if err == nil && a.State == "restarted" && len(s.start.Argv) > 0 { // while the data is read
		s.Next, err = readNextStart(ctx, l.Host, a.Unit, u, s.start)
	}
	if dataErr := <-looked; err != nil || s.satisfies(a) {
		return s, err
	} else if dataErr != nil {
		return s, dataErr
	}
	s.Data = data
	if len(s.start.Argv) > 0 && a.State == "started" && data.Present { // else it is a new member
		s.Next, err = readNextStart(ctx, l.Host, a.Unit, u, s.start)
	}
	return s, err
}

// readSettings determines whether the next start would force a new cluster. If the
// plan changes the files first, this is known only during the run.
func (s *unitState) readSettings(ctx context.Context, l engine.Look, u conn.Unit) error {
	var start etcdunit.Start
	var err error
	if u.LoadState == "masked" { // systemctl mask hides its files
		start, err = etcdunit.Read(ctx, l.Host, u)
	} else {
		start, err = etcdunit.ReadUnmasked(ctx, l.Host, u, l.Cluster.Unit)
	}
	if errors.Is(err, engine.ErrImagined) {
		return nil
	}
	etcdunit.ElectionsOf(l).Note(start)
	s.Forces, s.Unclear = start.ForcesNewCluster()
	state, why := start.Setting("initial-cluster-state")
	s.Initial, s.Read = state.Value, err == nil && why == ""
	s.start = start
	return err
}

func planUnit(p engine.Planning, a unitArgs, s unitState) (engine.Planned, unitResults) {
	const later = "(known during the run)"
	name, target := a.Unit, a.State
	if p.Unknown["unit"] {
		name = later
	}
	if p.Unknown["state"] {
		target = later
	}
	unknown := []string{"active_state", "invocation_id", "sub_state"}
	if !p.Observed || p.Unknown["unit"] || p.Unknown["state"] {
		return engine.Planned{
			Needed: true, Summary: fmt.Sprintf("%s -> %s", name, target), Unknown: append(unknown, "changed", "version", "release"),
		}, unitResults{}
	}
	switch {
	case s.satisfies(a) && a.State == "enabled" && isUnmaskedByPlan(p, a.Unit): // a mask hides whether it is enabled
		return engine.Planned{Needed: true, Summary: a.Unit + ": start it at each boot", Unknown: append(unknown, "changed")}, unitResults{}
	case s.satisfies(a) && a.State == "enabled":
		return engine.Planned{Summary: a.Unit + ": not disabled"}, s.results(false)
	case a.State == "enabled":
		return engine.Planned{Needed: true, Summary: a.Unit + ": start it at each boot", Unknown: unknown}, unitResults{Changed: true}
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
	}
	if a.Unit == engine.StaticPod {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: describePodStep(a)})
	}
	if s.NeedReload && !a.stops() {
		planned.Details = append(planned.Details, engine.Detail{Name: "note", Value: "unit files have changed, but systemd has not reloaded them; the unit will start with the old ones"})
	}
	if a.State != "restarted" {
		// The unit may reach the state by itself: a member that was removed from its
		// cluster exits, and a unit that fails is started again.
		planned.Unknown = append(planned.Unknown, "changed")
	}
	r.Changed = true
	return planned, r
}

// describePodStep says what else a stop or start of a static pod does on its node.
func describePodStep(a unitArgs) string {
	switch {
	case a.stops():
		return "parks the manifests of etcd and of the node's API server, under names with a leading dot"
	case a.State == "restarted":
		return "the node's API server is stopped and started with etcd; kubelet is restarted if it does not start etcd"
	}
	return "puts the manifests of etcd and of the node's API server in place; kubelet is restarted if it does not start etcd"
}

func isUnmaskedByPlan(p engine.Planning, unit string) bool {
	if p.World == nil || p.World.Hosts[p.Host] == nil {
		return false
	}
	masked, planned := p.World.Hosts[p.Host].Masked[unit]
	return planned && !masked
}

// memberAction is what the change does to the member that the unit runs.
func memberAction(a unitArgs, s unitState, host string) engine.Action {
	switch {
	case a.State == "restarted":
		return engine.Action{Do: "restart etcd on", Whom: host}
	case !a.stops():
		return engine.Action{Do: "start etcd on", Whom: host}
	case s.phase() == running:
		return engine.Action{Do: "stop etcd on", Whom: host}
	}
	return engine.Action{} // it does not serve, so nothing is lost with it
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
			Help: "check that no old data or configuration would come back with it, then run there: " + a.runner().DescribeUnmask(s.mask),
		})
	}
	if a.State == "restarted" || a.State == "started" && s.phase() != starting { // else it has a process, and the task only waits for it
		v.Checks = append(v.Checks, w.Cluster.MayStart(host, a.Unit, s.Data).Checks...)
		if planned := w.Hosts[host]; s.Read && (planned == nil || planned.Files == nil) { // else the plan may change the settings first
			v.Checks = append(v.Checks, w.Cluster.MayStartNew(host, a.Unit, s.Initial, s.Data).Checks...)
		}
	}
	if a.State == "restarted" {
		v.Checks = append(v.Checks, s.Next.check(host, a, w)...)
	}
	if s.Forces != "" || s.Unclear != "" {
		v.Checks = append(v.Checks, world.Unforced(a.Unit, s.Forces, s.Unclear))
	}
	return v
}

func applyUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitResults, error) {
	if s.satisfies(a) {
		return s.results(false), nil
	}
	now, err := changeUnit(ctx, h, a, s)
	if err != nil {
		return unitResults{}, err
	}
	keepStateAfter(h.Look, now)
	return now.resultsAfter(s), nil
}

// changeUnit makes the change that begins in the state s, and reads the state after it.
func changeUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitState, error) {
	begun := time.Now()
	if a.starts() && s.Masked {
		return unitState{}, s.errMasked(a.Unit)
	}
	if a.State == "started" && s.phase() == starting {
		if err := waitUntilActive(ctx, h.Look, a, s.Invocation); err != nil {
			return unitState{}, err
		}
		return observeUnit(ctx, h.Look, a)
	}
	var err error
	switch a.State {
	case "started":
		if a.waits() {
			h.Say("waiting until %s is active", a.Unit)
		}
		start := a.runner().Start
		if s.phase() == looping { // a start would wait until the pause between two tries is over
			start = a.runner().Restart
		}
		if s.joins(a) {
			err = startJoining(ctx, h, a, s, start)
		} else {
			err = start(ctx, h.Host, a.waits())
		}
	case "stopped":
		h.Say("waiting until %s has stopped", a.Unit)
		err = a.runner().Stop(ctx, h.Host)
	case "restarted":
		err = a.runner().Restart(ctx, h.Host, a.waits())
	case "enabled":
		err = a.runner().Enable(ctx, h.Host)
	case "masked":
		err = maskUnit(ctx, h, a, s)
	case "unmasked":
		return unmaskUnit(ctx, h, a, s)
	}
	if err == nil && a.starts() && !a.waits() {
		err = watchStart(ctx, h.Look, a, s.Invocation)
	}
	if err != nil && a.starts() && !errors.Is(err, conn.ErrUnsupported) { // which is no start
		return unitState{}, notActiveError(ctx, h.Look, a.Unit, begun, s.Invocation, err)
	}
	if err != nil {
		return unitState{}, err
	}
	return observeUnit(ctx, h.Look, a)
}

func settleUnit(ctx context.Context, l engine.Look, a unitArgs, before unitState) (engine.Settlement, unitResults, error) {
	var now unitState
	err := engine.Poll(ctx, time.Second, func(ctx context.Context) (bool, error) {
		var err error
		if now, err = observeUnit(ctx, l, a); err != nil {
			return false, err
		}
		return now.phase() != stopping && (now.phase() != starting || !a.waits() || !a.starts()), nil
	})
	if now.Active == "" {
		return "", unitResults{}, err
	}
	// A start that is still running when the time is over counts as not done:
	// starting the unit again only waits for the same job.
	switch {
	case a.State == "restarted" && now.Invocation == before.Invocation:
		if now.phase() == stopped && before.phase() != stopped {
			return engine.Partial, unitResults{}, nil
		}
		return engine.NotDone, unitResults{}, nil
	case a.State == "restarted" && now.phase() != running && (now.phase() != starting || a.waits()):
		return engine.Partial, unitResults{}, nil
	case a.State == "restarted", now.satisfies(a):
		return engine.Done, now.resultsAfter(before), nil
	}
	return engine.NotDone, unitResults{}, nil
}

func verifyUnit(ctx context.Context, l engine.Look, a unitArgs, r unitResults) error {
	begun := time.Now()
	var invocation string
	var from time.Time
	err := engine.Poll(ctx, steadyFor/2, func(ctx context.Context) (bool, error) {
		s, err := observeAfter(ctx, l, a)
		switch {
		case err != nil:
			return false, err
		case a.stops() && s.phase() == stopping:
			return false, fmt.Errorf("%s is still %s", a.Unit, s.describe())
		case a.stops() && s.phase() != stopped:
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case a.State == "masked" && !s.Masked:
			return false, fmt.Errorf("%s is not masked: %w", a.Unit, engine.ErrStop)
		case a.State == "unmasked" && s.Masked:
			return false, fmt.Errorf("%s is still masked: %w", a.Unit, engine.ErrStop)
		case a.State == "unmasked" && s.NeedReload:
			return false, fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload): %w", a.Unit, engine.ErrStop)
		case a.State == "enabled" && s.Disabled:
			return false, fmt.Errorf("%s does not start at boot: %w", a.Unit, engine.ErrStop)
		case !a.starts():
			return true, nil
		case a.State == "restarted" && r.InvocationID != "" && s.phase() == running && s.Invocation != r.InvocationID:
			invocation, from, r.InvocationID = s.Invocation, time.Now(), ""
			return false, nil
		case s.phase() == stopped && !a.waits() && s.Active == r.ActiveState && s.Invocation == r.InvocationID && time.Since(begun) < queuedFor:
			return false, fmt.Errorf("%s is %s", a.Unit, s.describe())
		case s.phase() == stopped:
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case s.phase() == starting && !a.waits():
			return true, nil
		case s.phase() == looping && (!a.waits() || s.Result != "timeout"): // as in waitUntilActive
			return false, fmt.Errorf("%s is %s: %w", a.Unit, s.describe(), engine.ErrStop)
		case s.phase() != running:
			from = time.Time{}
			return false, fmt.Errorf("%s is %s", a.Unit, s.describe())
		case s.Notifies:
			return true, nil
		case s.Invocation != invocation || from.IsZero():
			invocation, from = s.Invocation, time.Now()
			return false, nil
		}
		return time.Since(from) >= steadyFor, nil
	})
	if err != nil && a.starts() {
		return notActiveError(ctx, l, a.Unit, begun, "", err)
	}
	if err != nil || a.State != "restarted" || !a.waits() || a.AllowDowntime {
		return err
	}
	// Else the next restart would take away the next API server as well.
	if err := a.runner().AwaitDependents(ctx, l.Host); err != nil {
		return fmt.Errorf("etcd runs on %s, but %w. To restart members without waiting for that, use allow_downtime", l.Host.Name(), err)
	}
	return nil
}

// goneUnit finds a unit that the task stopped and that runs again, such as an enabled
// unit after a reboot. A unit that was started and has ended since is not reported:
// starting it again would hide the reason.
func goneUnit(ctx context.Context, l engine.Look, a unitArgs) (string, error) {
	if !a.stops() {
		return "", nil
	}
	s, err := observeUnit(ctx, l, a)
	switch {
	case err != nil:
		return "", err
	case s.phase() != stopped && s.phase() != stopping:
		return fmt.Sprintf("%s is %s again", a.Unit, s.describe()), nil
	case a.State == "masked" && !s.Masked:
		return a.Unit + " is no longer masked", nil
	}
	return "", nil
}

func advanceUnit(host, _ string, a unitArgs, r unitResults, w *world.World) {
	switch state := a.State; {
	case state == "enabled" && a.Unit == w.Cluster.Unit:
		w.Host(host).Enabled = true
	case state == "enabled":
	case state == "masked":
		w.MaskUnit(host, a.Unit, true)
		w.SetUnit(host, a.Unit, "stopped")
	case state == "unmasked":
		w.MaskUnit(host, a.Unit, false)
	case a.starts() && !a.waits():
		w.SetUnit(host, a.Unit, "starting")
	default:
		w.SetUnit(host, a.Unit, state)
	}
	if m := w.Cluster.OnHost(host); m != nil && r.Version != "" {
		m.Version = r.Version
	}
}
