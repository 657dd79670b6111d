package systemd

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// Unit brings a unit into a state.
func Unit() *engine.Type {
	return engine.Define(engine.Spec[unitArgs, memberState, unitResults]{
		Name: "systemd_unit", Purpose: engine.RunsUnit, DeedOf: unitArgs.deed,
		Doc: "Starts, stops, restarts, reloads, masks, unmasks or enables a unit. " +
			"A masked unit is stopped, and nothing can start it, not even a reboot, until it is unmasked. " +
			"A unit that systemd keeps restarting after failures counts as neither started nor stopped. " +
			"Stopping or restarting a healthy member is refused if the cluster would lose its quorum. " +
			"Starting or unmasking a member whose settings force a new cluster is always refused. " +
			"Before a restart, the binary and the settings on the host are compared with those that the member runs. " +
			"The plan lists the differences. " +
			"The restart is refused if the member would not come back, or if the change to another etcd version is not safe. " +
			"A stop is refused if the data of the running etcd would not survive it. " +
			"Under Compose, the plan lists how the next container differs, and the task is refused if a value from a shell or a network that was connected by hand would be lost. " +
			"After a restart, the process has to show the settings that the run wrote, the expected database, and the peer connections that it had before. " +
			"The plan refuses the first start of a member that it adds or restores if that would fail: because of its settings, etcd version, certificates, or old data. " +
			"It also refuses a new member whose database and WAL do not fit on its host, and warns if the space is tight. " +
			"While a member receives or loads its data, the default timeout counts only the time without progress, and a drop-in under /run lifts TimeoutStartSec. " +
			"If a member starts without data, the run ends by measuring the fsync time of its WAL directory, and warns if that is above etcd's limit. " +
			"Under kubeadm, the unit etcd.static-pod stands for etcd's pod: the node's API server is stopped and started with it, and a restart waits until the API server is ready.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: 2 * time.Minute, Surveyed: true,
		Usual: engine.Usual{Seconds: 0.4}, UsualOf: usualOfUnit,
		Sets: []string{"unit"}, Gone: goneUnit, Aside: []string{"data_copy"},
		Observe: observeMember, Watch: watchUnit, Precheck: precheckMember, Guard: guardMember, Verify: verifyMember, Advance: advanceUnit,
		Plan: func(p engine.Planning, a unitArgs, s memberState) (engine.Planned, unitResults) {
			planned, results := planUnit(p, a, s.unitState)
			planned.Also, planned.IsPreparation = a.phrase(p, s.unitState)
			planSlowStart(p, a, s.unitState, &planned)
			planned.Warnings = append(planned.Warnings, s.container.listWarnings(p.Host)...)
			return planned, results
		},
		Apply: func(ctx context.Context, h engine.Hands, a unitArgs, s memberState) (unitResults, error) {
			for _, w := range s.container.listWarnings(h.Host.Name()) {
				h.Warn(w.Summary, w.Detail)
			}
			if a.reloads() {
				return applyReload(ctx, h, a, s.unitState)
			}
			return applyUnit(ctx, h, a, s.unitState)
		},
		Settle: func(ctx context.Context, l engine.Look, a unitArgs, s memberState) (engine.Settlement, unitResults, error) {
			if a.reloads() {
				return engine.Partial, unitResults{}, nil // a reload leaves no trace, and may be repeated
			}
			return settleUnit(ctx, l, a, s.unitState)
		},
		Footprint: func(ctx context.Context, l engine.Look, a unitArgs, s memberState) engine.Footprint {
			return footprintOfUnit(ctx, l, a, s.unitState)
		},
	})
}

// memberState is the state of a unit, with what the proof of a restart needs to find in the run journal.
type memberState struct {
	unitState
	Stops   bool         `json:"stops,omitempty"`  // the task stops an etcd that runs
	Starts  bool         `json:"starts,omitempty"` // the task starts the unit
	Process processState `json:"process,omitzero"` // if it stops one

	container nextContainer
}

// observeMember also asks the process of a member that is going to be stopped.
func observeMember(ctx context.Context, l engine.Look, a unitArgs) (s memberState, err error) {
	if err := a.refuseReload(l.Cluster); err != nil {
		return s, err
	}
	stopsMember := a.Unit == l.Cluster.Unit && (a.stops() || a.State == "restarted")
	var process processState
	var reading sync.WaitGroup
	if stopsMember {
		reading.Go(func() { process = observeProcess(ctx, l) })
	}
	s.unitState, err = observeStart(ctx, l, a)
	reading.Wait()
	s.Starts = a.starts()
	if stopsMember && (s.phase() == running || s.phase() == starting) {
		s.Stops, s.Process = true, process
		announceStop(l, a)
	}
	if err == nil && !s.satisfies(a) {
		s.container, err = observeContainer(ctx, l, a)
	}
	return s, err
}

func precheckMember(ctx context.Context, l engine.Look, a unitArgs, w *world.World) error {
	if err := a.refuseReload(l.Cluster); err != nil {
		return err
	}
	if err := precheckContainer(ctx, l, a); err != nil {
		return err
	}
	return precheckFirstStart(ctx, l, a, w)
}

func guardMember(host string, a unitArgs, s memberState, w *world.World) world.Verdict {
	v := s.container.guard(guardUnit(host, a, s.unitState, w))
	m := w.Cluster.OnHost(host)
	hasClusterData := m != nil && m.Health == world.Healthy // other data in another directory is safe there
	return s.Process.guardStop(v, host, a.State == "masked" && (hasClusterData || a.AllowDowntime))
}

func verifyMember(ctx context.Context, l engine.Look, a unitArgs, r unitResults) error {
	if err := verifyUnit(ctx, l, a.withoutReload(), r); err != nil {
		return err
	}
	startedMember := a.Unit == l.Cluster.Unit && a.starts() && r.Changed
	if startedMember {
		silence.NoteStart(l)
	}
	if !startedMember || !a.waits() || l.Earlier == nil {
		return nil
	}
	return proveRestart(ctx, l)
}
