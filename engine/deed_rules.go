package engine

import (
	"github.com/etcdplay/etcdplay/engine/world"
)

// This file has what the engine does for a Deed without HasOwnRules.

// findMemberState returns what becomes of the member's unit; "" if the engine has nothing to follow.
func (d Deed) findMemberState(memberUnit string) UnitState {
	switch {
	case d.HasOwnRules:
		return ""
	case d.Purpose == RebootsHost:
		return UnitRestarted
	}
	return d.StateOf(memberUnit)
}

// describe returns the words for the summary; zero if the task leaves the member alone.
func (d Deed) describe(host, memberUnit string) Action {
	state := d.findMemberState(memberUnit)
	if d.Purpose == RebootsHost && state != "" {
		return Action{Do: "reboot", Whom: host}
	}
	return state.ActionOn(host)
}

// ActionOn returns the words for bringing the member of a host into the state; zero unless it starts or stops.
func (s UnitState) ActionOn(host string) Action {
	switch {
	case s == UnitStarted:
		return Action{Do: "start etcd on", Whom: host}
	case s == UnitRestarted:
		return Action{Do: "restart etcd on", Whom: host}
	case s.Stops():
		return Action{Do: "stop etcd on", Whom: host}
	}
	return Action{}
}

// guard adds the quorum rule to the type's own verdict.
func (d Deed) guard(own world.Verdict, host string, w *world.World) world.Verdict {
	unit := w.Cluster.UnitOn(host)
	if state := d.findMemberState(unit); state.Stops() || state == UnitRestarted {
		own.Checks = append(own.Checks, w.Cluster.MayStop(host, unit, d.AllowsDowntime).Checks...)
		own.Stops = true
	}
	return own
}

func (d Deed) advance(host string, w *world.World) {
	unit := w.Cluster.UnitOn(host)
	switch state := d.findMemberState(unit); state {
	case UnitStarted, UnitStopped, UnitRestarted:
		w.SetUnit(host, unit, string(state))
	case UnitMasked:
		w.MaskUnit(host, unit, true)
		w.SetUnit(host, unit, string(UnitStopped))
	case UnitUnmasked:
		w.MaskUnit(host, unit, false)
	}
}

// mayStopMember reports whether the type can have a Deed for which the engine applies the quorum rule.
func (s Spec[A, S, R]) mayStopMember() bool {
	return s.Purpose == RunsUnit || s.Purpose == RebootsHost
}
