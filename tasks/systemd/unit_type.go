package systemd

import (
	"time"

	"github.com/etcdplay/etcdplay/engine"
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
			"restart is refused if the member would not come back, or if the step to another release is not safe. " +
			"The plan refuses the first start of a member that it adds or restores if that would fail: for its settings, release, certificates, or old data. Under kubeadm, the unit " +
			"etcd.static-pod stands for etcd's pod: the node's API server is stopped and started with it, and a restart waits until that is ready.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: 2 * time.Minute, Surveyed: true,
		Usual: engine.Usual{Seconds: 0.4}, UsualOf: usualOfUnit,
		Sets: []string{"unit"}, Gone: goneUnit,
		Observe: observeStart, Plan: planUnit, Precheck: precheckStart, Guard: guardUnit, Apply: applyUnit,
		Settle: settleUnit, Verify: verifyUnit, Advance: advanceUnit,
		Footprint: footprintOfUnit,
	})
}
