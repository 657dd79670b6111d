package check

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// levelDown is how bad it is that a member does not serve.
func (j *judge) levelDown(m world.Member) Level {
	if !m.Learner && j.Cluster.Budget().Tolerance() <= 0 {
		return Critical
	}
	return Warning
}

// judgeDown is for a member that does not serve, in a cluster with a quorum.
func (j *judge) judgeDown(m world.Member) {
	about := j.labelOf(m)
	level, code, cause := j.levelDown(m), "member-down", fmt.Sprintf("Member %s does not serve: %s.", about, j.describeDown(m))
	switch {
	case m.Foreign != "":
		code, cause = "member-in-other-cluster", fmt.Sprintf("Member %s runs on the data of another cluster, %s.", about, m.Foreign)
	case j.isUnborn(m):
		code, cause = "member-not-started", "Member "+about+" was added to the cluster, but has never served."
	}
	if j.Cluster.Budget().Tolerance() < 0 {
		j.add(Warning, code, about, fmt.Sprintf("Member %s does not serve requests from this machine (%s), but the cluster has a quorum, so it probably serves other clients.", about, j.describeDown(m)),
			"Check the network between this machine and the member's host.").passes()
		return
	}
	if level == Critical && m.Foreign == "" {
		cause += " If one more voter fails, the cluster accepts no writes."
	}
	f := j.add(level, code, about, cause, "")
	if f.Clues = j.listClues(m); j.observedHost(m.Host) == nil {
		j.adviseWithoutHost(f, findMachine(j.state, m))
	} else {
		j.adviseOn(f, findMachine(j.state, m))
	}
}

// adviseOn gives a finding the steps for a host in a cluster with a quorum. The cure is the first of them if the
// program could take it, and else what a person has to do.
func (j *judge) adviseOn(f *Finding, m *recovery.Machine) {
	h := j.observedHost(m.Member.Host)
	steps := j.listSteps(m, recovery.Resume, recovery.Start, recovery.Restart, recovery.Retire, recovery.Replace, recovery.Vacate, recovery.Join, recovery.Rebuild)
	mayVacate := slices.ContainsFunc(j.listSteps(m, recovery.Vacate), func(s recovery.Step) bool { return s.Refusal.ID == "" })
	steps = slices.DeleteFunc(steps, func(s recovery.Step) bool { // of the two ways to a new member, one that is refused is named only if both are
		return s.Refusal.ID != "" && (s.Action == recovery.Vacate || mayVacate) && len(steps) > 1 || s.Doubt == recovery.HostFirst && m.Host != recovery.Usable
	})
	switch o := j.findObstacle(h); {
	case h.Manager != "":
		f.Cure, f.Commands = "On its host, "+h.Manager+" runs etcd. Fix the errors in the logs below; etcd is then started automatically. "+j.manager().Advice()+".", j.logOn(h)
	case o != nil && m.Role != recovery.Superseded:
		f.Cure, f.Commands = o.cure, o.commands
		f.require(o.need, h.Host)
		steps = slices.DeleteFunc(steps, func(s recovery.Step) bool { return s.Doubt != recovery.IsLost })
	case m.Diverged && m.Host != recovery.Held:
		f.Cause += " " + j.whyIrreplaceable(h)
		f.Cure = "Decide which data the clients should use, and copy any keys that you need from the other side. If both sides serve, then stop the wrong one."
		if o := h.outline(); h.runs() && h.observation().Forked && o != nil && len(o.Members) > 1 { // it cannot serve alone
			f.Cure = "Decide which data the clients should use. To continue with the data on " + h.Host + ", stop etcd there, and check again."
		}
		f.require(NeedData, h.Host)
		steps = append(steps, j.listSteps(m, recovery.Recover)...)
	case len(steps) > 0:
		j.describeCure(f, steps[0], h)
	case j.state.IsAhead(m):
		f.Cure = "Do not replace its data: it has writes that the cluster lacks."
	case m.Address != recovery.Same:
		f.Cure = "Correct its address first."
		f.requireSuspected(h)
	case len(j.apartFrom(m.Member)) > 0: // a restart does not help, and may end its answers
		f.Cure = "Fix its connection to the other members first."
	default:
		f.Cure = fmt.Sprintf("Its host cannot connect to the peer URLs of %s: check the network and the firewalls between them.", prose.List(j.findCutHosts(h)))
		f.require(NeedNetwork, h.Host)
	}
	j.offerSteps(f, steps)
}

// describeCure says what a step on a host is good for.
func (j *judge) describeCure(f *Finding, s recovery.Step, h *HostFacts) {
	switch s.Action {
	case recovery.Resume:
		f.Cure = "Resume run " + j.findHolder(h).ID + ", which stopped etcd on that host. The run starts the member once its data is ready."
	case recovery.Start:
		switch f.Cure = "Start the member again."; {
		case h.Masked != "":
			f.Cure = "Somebody has masked the unit. If the reason no longer applies, start the member."
		case h.observation().Frozen:
			f.Cure = "Restart the member."
		case h.Failure != "" && h.observation().Unowned == "":
			f.Cure = "Fix the error in etcd's log, if it still applies. Then start the member again."
		}
		f.requireSuspected(h)
	case recovery.Restart: // as after each restart
		f.Cure, f.Commands = "etcd is running on its host. Check again in a minute. If the member still does not serve, its log shows what it is waiting for.", j.logOn(h)
		if f.passes(); h.isStarting() {
			f.Level = Warning
		}
	case recovery.Retire:
		f.Cure = "Another host has replaced this one. Stop etcd on the old host permanently, and remove that host from members in the inventory."
	case recovery.Replace:
		if f.Cure = "Replace the member: it then gets the data of the others."; s.On[0].Member.Foreign != "" {
			f.Cure = ifRightCluster
		}
	case recovery.Vacate:
		f.Cure = "The member cannot be replaced in one step. Remove it, then let the host join again."
	case recovery.Join:
		f.Cure = "Join the host to the cluster. If it was removed on purpose, remove it from members in the inventory instead."
		if f.requireSuspected(h); s.Doubt == recovery.Unproven && f.Need == "" {
			f.require(NeedData, h.Host)
		}
	case recovery.Rebuild:
		f.Cure = "Two hosts vote and store writes as the same member, and the right host can fail as soon as this one stops. " +
			"Rebuild the cluster from its current data."
	}
}

const ifRightCluster = "If this cluster is the right one, replace the member: its data is then set aside."

// adviseWithoutHost is for a member whose host was not read, since the inventory has none or there is no inventory.
func (j *judge) adviseWithoutHost(f *Finding, machine *recovery.Machine) {
	m := machine.Member
	switch joins := machine.Unborn || m.Learner; {
	case !j.inventory() && joins:
		f.Cure, f.Commands = "If the member is being added right now, check again in a minute. Otherwise start etcd on its host, or remove the member.", []string{j.etcdctl("member remove " + m.ID)}
	case !j.inventory() && m.Foreign != "":
		f.Cure = ifRightCluster
		j.offerSteps(f, j.listSteps(machine, recovery.Replace))
	case !j.inventory():
		f.Cure, f.Commands = "Start its host and etcd again. With an inventory, the check also reads the host, and suggests a fix.", j.etcdplay("check")
	case joins:
		f.Cure = "Remove the member, unless somebody is adding it right now."
	case j.findSuccessor(m) != "":
		f.Cure = "Its host has a different address now, and no longer has the member's data. Remove the member, so that the host can join again."
	case m.Host != "": // a host of the inventory that is not among its members
		f.require(NeedSettings).Cure = "Add its host to members in the inventory, so that the check reads it too."
	default:
		f.require(NeedHost).Cure = "Start its host and etcd again. Add the host to the inventory, so that the check reads it too."
	}
	j.offerSteps(f, j.listSteps(machine, recovery.Remove))
}
