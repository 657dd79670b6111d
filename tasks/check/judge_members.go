package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

func (j *judge) judgeMembers() {
	quorum := j.hasQuorum()
	for _, m := range j.members {
		about := j.labelOf(m)
		switch {
		case j.isUnasked(m): // has a finding of its own
		case m.Refused:
			j.judgeRefused(m)
		case m.Health != world.Healthy && quorum && j.explainsSilence(j.observedMember(m.ID).Certificates):
			// The finding on the certificate says why.
		case m.Health != world.Healthy && quorum:
			j.judgeDown(m)
		case m.Health != world.Healthy:
			// The finding on the quorum names it.
		case m.Lag > world.MaxLag:
			j.add(Warning, "member-behind", about, fmt.Sprintf("Member %s is %d entries behind the leader.", about, m.Lag),
				"Check again in a minute. If it does not catch up, check its disk and network, or replace it.").offer(j.replaceMember(m))
		case m.Learner:
			j.judgeLearner(m)
		default:
			j.judgeName(m)
		}
		if j.inventory() && m.Host == "" {
			j.add(Note, "not-in-inventory", about, "Member "+about+" belongs to no host of the inventory: none has one of its peer URLs, "+strings.Join(m.PeerURLs, ", ")+".",
				"Add its host to the inventory.")
		}
	}
	if quorum {
		j.judgeMoved()
	}
}

// judgeMoved is for members that have another peer URL in the inventory than in the member list.
func (j *judge) judgeMoved() {
	for _, s := range j.listSteps(nil, recovery.Readdress) {
		causes := lists.Map(membersOf(s.On), func(m world.Member) string {
			return fmt.Sprintf("The inventory has the peer URL %s for %s, but the member list has %s.", prose.List(j.hostSpec(m.Host).Member.PeerURLs), m.Host, prose.List(m.PeerURLs))
		})
		f := j.add(Warning, "address-changed", prose.List(hostsOn(s.On)), strings.Join(causes, " "), "If the inventory is right, update the member list (member update) and the settings.")
		if j.offerSteps(f, []recovery.Step{s}); s.Doubt == recovery.Mistyped {
			f.require(NeedSettings, hostsOn(s.On)...).Cure = "The settings on the host do not have that URL either. If it is a typo, correct the inventory."
		}
	}
}

// judgeName is for a member that is listed under the name of another host, which has run on a copy of its
// data. A member publishes its name and its client URLs at each start.
func (j *judge) judgeName(m world.Member) {
	for _, other := range j.InventoryHosts {
		if m.Host == "" || other.Name == m.Host || other.Member.Name != m.Name || !sharesURL(other.Member.ClientURLs, m.ClientURLs) {
			continue
		}
		j.add(Warning, "address-changed", m.Host, fmt.Sprintf("The member on %s is listed with the name and the client URL of %s, which has run on a copy of its data.", m.Host, other.Name),
			"Restart the member once etcd on "+other.Name+" is stopped.").offer(j.newRemedy(costsNothing+j.pause(), "restart-member", j.withDowntime("member="+m.Host)...))
	}
}

// listStrangers returns the hosts that the inventory lists as members, and that are none.
func (j *judge) listStrangers() []string {
	return lists.Filter(namesOf(j.InventoryHosts), func(host string) bool { return j.memberOn(host) == nil })
}

func namesOf(hosts []engine.HostSpec) []string {
	return lists.Map(hosts, func(h engine.HostSpec) string { return h.Name })
}

// judgeInventory is for hosts that the inventory lists as members, and that are none.
func (j *judge) judgeInventory() {
	if len(j.Move.Hosts) > 0 {
		return // see judgeUnlisted: no playbook works until the inventory is corrected
	}
	const noMember = "The inventory lists %s as a member, but the cluster has no member there."
	var retired []string
	for _, name := range j.listStrangers() {
		m, h := findMachine(j.state, world.Member{Host: name}), j.observedHost(name)
		if m.Role == recovery.Retired {
			retired = append(retired, name)
			continue
		}
		cause := fmt.Sprintf(noMember, name)
		f := j.add(Warning, "not-a-member", name, cause, "")
		switch j.adviseOn(f, m); {
		case m.Host == recovery.Unread:
			f.Cause, f.Cure = cause+" Its host cannot be read: "+h.Why+".", f.Cure+" If it was removed on purpose, remove it from members in the inventory instead."
		case m.Host == recovery.Blocked && m.Role == recovery.Missing:
			f.Cause += " It cannot join: " + j.describeDown(world.Member{Host: name, Why: "etcd does not serve"}) + "."
		case f.Need == NeedData && j.whyIrreplaceable(h) == "" && j.mayBeRightCluster(h):
			f.Cause = cause + fmt.Sprintf(" Its data belongs to cluster %s, and the members that answer belong to cluster %s.", h.Evidence.Data.Cluster, j.id)
			f.Cure = "Set id in the inventory to the ID of the right cluster."
		}
	}
	if cause := fmt.Sprintf(noMember, prose.List(retired)); len(retired) > 0 && j.hasSuccessors() {
		j.add(Note, "not-a-member", prose.List(retired), cause, "Remove it from members in the inventory: another host has replaced it.")
	} else if len(retired) > 0 {
		j.add(Note, "not-a-member", prose.List(retired), cause,
			"Remove it from members in the inventory, or add it to the cluster.", j.etcdplay("run", "join-member", "--var", "new="+retired[0])...)
	}
}

// mayBeRightCluster reports whether the host has data of another cluster, and neither the inventory nor a backup says
// that the one which serves is meant.
func (j *judge) mayBeRightCluster(h *HostFacts) bool {
	d, backup := h.observation().Data, j.findNewestBackup("")
	return d != nil && d.Cluster != "" && d.Cluster != j.id && j.pinnedID() == "" && (backup == nil || backup.ClusterID != j.id)
}

// isRetired reports whether etcd on the host was ended on purpose: it does not run, and does not start at
// a boot, and no run has left it like that before its end, or for a later join.
func (j *judge) isRetired(h *HostFacts) bool {
	if slices.Contains(j.Rejoining, h.Host) || h.runs() || h.Loops {
		return false
	}
	if h.HeldBy == "" {
		return !h.AtBoot
	}
	run := j.findRun(h.HeldBy)
	return run == nil || run.Succeeded && !run.Rejoins
}

// judgeRefused is for a member that answers but does not accept this program, or the
// other way round. If its certificate explains that, the finding on the certificate does.
func (j *judge) judgeRefused(m world.Member) {
	if h := j.observedHost(m.Host); j.explainsRefusal(j.observedMember(m.ID).Certificates) || h != nil && len(h.details().certificateProblems) > 0 {
		return
	}
	about := j.labelOf(m)
	f := j.add(Warning, "credentials-refused", about, fmt.Sprintf("Cannot determine whether member %s serves: %s.", about, m.Why),
		"Correct the certificates or the credentials, then check again.")
	if j.observedHost(m.Host) != nil && j.whyUnusable(m) != "" && j.hasQuorum() { // its users are those of that data
		f.Cause = fmt.Sprintf("Member %s refuses access to etcdplay, and %s.", about, j.whyUnusable(m))
		j.adviseOn(f, findMachine(j.state, m))
	}
}

// judgeLearner is for a learner that serves. The inventory says whether it is meant to be a member.
func (j *judge) judgeLearner(m world.Member) {
	about, host := j.labelOf(m), j.hostOf(m)
	cause := "Member " + about + " is a learner: it has no vote, and does not help if another member fails."
	machine := findMachine(j.state, m)
	f := j.add(Warning, "learner-left", about, cause, "Promote it, unless a run is adding it right now.")
	if j.offerSteps(f, j.listSteps(machine, recovery.Promote, recovery.Remove, recovery.Vacate)); machine.Role == recovery.Listed {
		return
	}
	if f.Cure = "It is not among the members in the inventory. Remove it, unless somebody is adding it right now."; host != "" {
		f.offer(j.newRemedy("The cluster gets one more voter.", "promote-member", "member="+host).leaveToPerson())
	}
}
