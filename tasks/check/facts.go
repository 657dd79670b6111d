package check

import (
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// The facts that commands read or supply.
type (
	// HostFacts is what was read on a host of the inventory.
	HostFacts = facts.Host
	// MemberFacts is what a member says of itself, beside its state in the survey.
	MemberFacts = examine.MemberFacts
	// Unapplied is one of the inventory's settings that a host does not have.
	Unapplied = facts.Unapplied
	// TimerFacts is a playbook that a timer runs regularly on the cluster.
	TimerFacts = facts.Timer
)
