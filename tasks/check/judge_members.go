package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

func (j *judge) judgeMembers() {
	quorum := j.hasQuorum()
	var moved []world.Member
	for _, m := range j.members {
		about := j.labelOf(m)
		switch {
		case j.isUnasked(m): // has a finding of its own
		case m.Refused:
			j.judgeRefused(m)
		case m.Health != world.Healthy && quorum && j.explainsSilence(j.facts(m.ID).Certificates):
			// The finding on the certificate says why.
		case m.Health != world.Healthy && quorum:
			j.judgeDown(m)
		case m.Health != world.Healthy:
			// The finding on the quorum names it.
		case m.Lag > world.MaxLag:
			j.add(Warning, "member-behind", about, fmt.Sprintf("Member %s is %d entries behind the leader.", about, m.Lag),
				"Check again in a minute. If it does not catch up, look at its disk and network, or replace it.").offer(j.replaceMember(m).leaveToPerson())
		case m.Learner:
			j.judgeLearner(m)
		default:
			j.judgeName(m)
		}
		switch {
		case quorum && j.hasMoved(m) && j.whyUnusable(m) == "":
			moved = append(moved, m)
		case j.inventory() && m.Host == "":
			j.add(Note, "not-in-inventory", about, "Member "+about+" belongs to no host of the inventory: none has one of its peer URLs, "+strings.Join(m.PeerURLs, ", ")+".",
				"Add its host to the inventory.")
		}
	}
	j.judgeMoved(moved)
}

// judgeMoved is for members that have another peer URL in the inventory than in the member list. If a member
// serves, and its settings do not have the new one either, the inventory may have a typing error.
func (j *judge) judgeMoved(moved []world.Member) {
	var sure, doubted []string
	causes := map[string]string{}
	for _, m := range moved {
		urls := j.hostSpec(m.Host).Member.PeerURLs
		causes[m.Host] = fmt.Sprintf("The inventory has the peer URL %s for %s, but the member list has %s.", list(urls), m.Host, list(m.PeerURLs))
		if h := j.hostFacts(m.Host); m.Health == world.Healthy && !sharesURL(urls, h.details().advertised) {
			doubted = append(doubted, m.Host)
		} else {
			sure = append(sure, m.Host)
		}
	}
	add := func(hosts []string, cure string) *Finding {
		return j.add(Warning, "address-changed", list(hosts), strings.Join(lists.Map(hosts, func(h string) string { return causes[h] }), " "), cure)
	}
	if len(sure) > 0 {
		add(sure, "If the inventory is right, update the member list (member update) and the settings.").offer(j.changeAddress(sure))
	}
	if len(doubted) > 0 {
		change := j.changeAddress(doubted)
		change.Cost = "Only if the inventory is right: the member is restarted at that address."
		add(doubted, "The settings on the host do not have that URL either. If it is a typing error, correct the inventory.").require(NeedSettings, doubted...).offer(change.leaveToPerson())
	}
}

// judgeName is for a member that is listed under the name of another host, which has run on a copy of its
// data. A member publishes its name and its client URLs at each start.
func (j *judge) judgeName(m world.Member) {
	for _, other := range j.InventoryHosts {
		if m.Host == "" || other.Name == m.Host || other.Member.Name != m.Name || !sharesURL(other.Member.ClientURLs, m.ClientURLs) {
			continue
		}
		vars := []string{"member=" + m.Host}
		if j.needsAll() {
			vars = append(vars, "allow_downtime=true")
		}
		j.add(Warning, "address-changed", m.Host, fmt.Sprintf("The member on %s is listed with the name and the client URL of %s, which has run on a copy of its data.", m.Host, other.Name),
			"Restart it, once etcd on "+other.Name+" is stopped.").offer(j.newRemedy(costsNothing+j.pause(), "restart-member", vars...))
	}
}

func (j *judge) changeAddress(hosts []string) Remedy {
	return j.newRemedy("Nothing is lost. Each of these members is restarted.", "change-address", "hosts="+listHosts(hosts))
}

// listStrangers returns the hosts that the inventory lists as members, and that are none.
func (j *judge) listStrangers() (strangers []string) {
	for _, h := range j.InventoryHosts {
		if j.memberOn(h.Name) == nil {
			strangers = append(strangers, h.Name)
		}
	}
	return strangers
}

// judgeInventory is for hosts that the inventory lists as members, and that are none. It is a fault
// unless somebody has ended etcd there for good, as remove-member does.
func (j *judge) judgeInventory() {
	if len(j.Move.Hosts) > 0 {
		return // see judgeUnlisted: no playbook works until the inventory is corrected
	}
	var retired []string
	for _, name := range j.listStrangers() {
		h := j.hostFacts(name)
		// If the cluster has as many members as the inventory, a host that cannot be read has a successor.
		missed := h != nil && h.Why != "" && len(j.members) < len(j.InventoryHosts)
		if h == nil || h.Manager != "" || !j.hasQuorum() || !missed && (h.Why != "" || j.isRetired(h)) {
			retired = append(retired, name)
			continue
		}
		cause := fmt.Sprintf("The inventory lists %s as a member, but the cluster has no member there.", name)
		add := func(cure string, commands ...string) *Finding {
			return j.add(Warning, "not-a-member", name, cause, cure, commands...)
		}
		obstacle, d := j.findObstacle(h), h.evidence().Data
		vars := []string{"new=" + name}
		if !h.NoData {
			vars = append(vars, "set_old_data_aside=true")
		}
		join := j.newRemedy(costsACopy, "join-member", vars...)
		switch backup := j.findNewestBackup(""); {
		case missed:
			cause += " Its host cannot be read: " + h.Why + "."
			f := add(obstacle.cure+" If it was removed on purpose, remove it from members in the inventory instead.", obstacle.commands...).require(NeedHost, name)
			if j.spare() != "HOST" {
				f.offer(j.newRemedy("Only if the machine is lost for good: the spare becomes a member.", "scale", "new="+j.spare()).leaveToPerson())
			}
		case j.findHolder(h) != nil:
			add("Run " + h.HeldBy + " has stopped etcd there, and is still open. Continue it.").offer(j.continueRun(*j.findHolder(h))...)
		case j.isAhead(h):
			add("Do not let it join: it has writes that the cluster lacks.")
		case j.whyPrecious(h) != "":
			j.adviseChoice(h, join, add)
		case d != nil && d.Cluster != "" && d.Cluster != j.id && j.pinnedID() == "" && (backup == nil || backup.ClusterID != j.id):
			cause += fmt.Sprintf(" Its data is that of cluster %s, and the members that answer are of cluster %s.", d.Cluster, j.id)
			add("Write the ID of the right cluster into the inventory (id).").require(NeedData, name).offer(join.leaveToPerson())
		case j.hasSuccessors() && !h.NoData:
			add("Another host has taken its place. End etcd there for good, and remove it from members in the inventory.").offer(j.newRemedy(costsAStray, "stop-stray", "hosts="+name))
		case j.hasSuccessors() && h.HeldBy != "":
			retired = append(retired, name)
		case obstacle != nil:
			cause += " It cannot join: " + j.describeDown(world.Member{Host: name, Why: "etcd does not serve"}) + "."
			add(obstacle.cure, obstacle.commands...).require(obstacle.need, name)
		default:
			add("Let it join. If it was removed on purpose, remove it from members in the inventory instead.").offer(join).require(h.suspectNeed())
		}
	}
	if len(retired) > 0 && j.hasSuccessors() {
		j.add(Note, "not-a-member", list(retired), fmt.Sprintf("The inventory lists %s as a member, but the cluster has no member there.", list(retired)),
			"Remove it from members in the inventory: another host has taken its place.")
	} else if len(retired) > 0 {
		j.add(Note, "not-a-member", list(retired), fmt.Sprintf("The inventory lists %s as a member, but the cluster has no member there.", list(retired)),
			"Remove it from members in the inventory, or add it to the cluster.", j.etcdplay("run", "join-member", "--var", "new="+retired[0])...)
	}
}

// isRetired reports whether etcd on the host was ended on purpose: it does not run, and does not start at
// a boot, and no run has left it like that before its end.
func (j *judge) isRetired(h *HostFacts) bool {
	if slices.Contains(j.Rejoining, h.Host) || h.runs() || h.Loops {
		return false
	}
	if h.HeldBy == "" {
		return !h.AtBoot
	}
	run := j.findRun(h.HeldBy)
	return run == nil || run.Succeeded
}

// judgeRefused is for a member that answers but does not accept this program, or the
// other way round. If its certificate explains that, the finding on the certificate does.
func (j *judge) judgeRefused(m world.Member) {
	if h := j.hostFacts(m.Host); j.explainsRefusal(j.facts(m.ID).Certificates) || h != nil && len(h.details().certificateProblems) > 0 {
		return
	}
	about := j.labelOf(m)
	f := j.add(Warning, "credentials-refused", about, fmt.Sprintf("It cannot be told whether member %s serves: %s.", about, m.Why),
		"Correct the certificates or the login, then check again.")
	if j.hostFacts(m.Host) != nil && j.whyUnusable(m) != "" { // its users are those of that data
		f.Cause, f.Cure = fmt.Sprintf("Member %s refuses this program, and %s.", about, j.whyUnusable(m)), "Replace the member: it then gets the data of the others."
		f.offer(j.newRemedy(costsACopy, "replace-member", "failed="+m.Host, "even_if_healthy=true"))
	}
}

// judgeLearner is for a learner that serves. The inventory says whether it is meant to be a member.
func (j *judge) judgeLearner(m world.Member) {
	about, host := j.labelOf(m), j.hostOf(m)
	cause := "Member " + about + " is a learner: it has no vote, and does not help if another member fails."
	promote := j.newRemedy(costsNothing, "promote-member", "member="+host)
	if !j.inventory() || j.hostSpec(host) != nil {
		j.add(Warning, "learner-left", about, cause, "If no run is adding it at this moment, promote it.").offer(promote)
		return
	}
	f := j.add(Warning, "learner-left", about, cause, "It is not among the members in the inventory. If nobody is adding it at this moment, remove it.").offer(j.removeMember(m))
	if host != "" {
		promote.Cost = "The cluster gets one voter more."
		f.offer(promote.leaveToPerson())
	}
}
