package check

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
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
	about, h := j.labelOf(m), j.hostFacts(m.Host)
	level, code, cause := j.levelDown(m), "member-down", fmt.Sprintf("Member %s does not serve: %s.", about, j.describeDown(m))
	switch {
	case m.Foreign != "":
		code, cause = "member-in-other-cluster", fmt.Sprintf("Member %s runs on the data of another cluster, %s.", about, m.Foreign)
	case j.isUnborn(m):
		code, cause = "member-not-started", "Member "+about+" was added to the cluster, but has never served."
	}
	if level == Critical && m.Foreign == "" {
		cause += " If one more voter fails, the cluster accepts no writes."
	}
	add := func(cure string, commands ...string) *Finding {
		f := j.add(level, code, about, cause, cure, commands...)
		f.Clues = j.listClues(m)
		return f
	}
	obstacle := j.findObstacle(h)
	switch {
	case j.Cluster.Budget().Tolerance() < 0:
		j.add(Warning, code, about, fmt.Sprintf("Member %s does not serve this program (%s), but the cluster has a quorum, so it probably serves others.", about, j.describeDown(m)),
			"Look at the network between this machine and its host.").passes()
	case h == nil:
		j.adviseWithoutHost(m, add)
	case h.Manager != "":
		add("On its host, "+h.Manager+" runs etcd. Correct what these logs name; it then starts etcd by itself. "+j.manager().Advice()+".", j.logOn(h)...)
	case obstacle != nil && obstacle.need == NeedHost:
		add(obstacle.cure, obstacle.commands...).require(NeedHost, h.Host).offer(j.replaceMachine(m).leaveToPerson())
	case obstacle != nil:
		add(obstacle.cure, obstacle.commands...).require(obstacle.need, h.Host)
	case j.findHolder(h) != nil:
		add("Continue that run: it starts the member when its data is right.").offer(j.continueRun(*j.findHolder(h))...)
	case j.isAhead(h) && !j.canCatchUp(m):
		add("Do not replace it: it has writes that the cluster lacks.")
	case j.whyPrecious(h) != "":
		j.adviseChoice(h, j.replaceMember(m), add)
	case m.Foreign != "":
		add("If this cluster is the right one, replace the member: its data is then set aside.").offer(j.replaceMember(m))
	case j.whyUnusable(m) != "":
		j.adviseReplacement(m, add)
	case j.hasMoved(m):
		add("Correct its address first.")
	case j.canStart(m):
		j.adviseStart(m, h, add)
	case len(j.apartFrom(m)) > 0: // a restart does not help, and may end its answers
		add("Let it reach the other members first.")
	case len(j.findCutHosts(h)) > 0:
		add(fmt.Sprintf("Its host gets no connection to the peer URLs of %s: look at the network and the firewalls between them.", list(j.findCutHosts(h)))).require(NeedNetwork, h.Host)
	default: // as after each restart
		if h.isStarting() {
			level = Warning
		}
		add("etcd runs on its host. Check again in a minute. If it still does not serve, its log says what it waits for.", j.logOn(h)...).
			offer(j.startMembers(h.Host), j.replaceMember(m)).passes()
	}
}

// adviseReplacement is for a member whose data cannot be used. It is removed now and joins later if it
// could not join at once: etcd adds no member while another voter is down, and none under a name in use.
func (j *judge) adviseReplacement(m world.Member, add func(cure string, commands ...string) *Finding) {
	remove := j.removeMember(m)
	remove.Cost, remove.Rejoins = "Nothing is lost. The host joins again in a later step.", []string{m.Host}
	h := j.hostFacts(m.Host)
	if d := h.evidence().Data; d != nil && d.Cluster == j.id && d.Member != m.ID && j.Cluster.Member(d.Member) != nil {
		switch {
		case h.runs() && d.Problem == "": // the leader counts what this etcd has stored as stored by the other one
			add("Two hosts vote and store writes as that member, and the right one can fail as soon as this one stops. Make a new cluster of the present data.").offer(j.restorePresent())
			return
		case j.Cluster.Member(d.Member).Name == m.Name:
			add("It has given its name to that member. Remove it, and let the host join again.").offer(remove)
			return
		}
	}
	f := add("Replace the member: it then gets the data of the others.").offer(j.replaceMember(m))
	down := lists.Filter(j.members, func(o world.Member) bool { return !o.Learner && o.Health != world.Healthy })
	if len(down) > 1 && !slices.ContainsFunc(down, func(o world.Member) bool { return j.findObstacle(j.hostFacts(o.Host)) != nil }) {
		f.offer(remove)
	}
}

// adviseStart is for a member whose host and data show no fault.
func (j *judge) adviseStart(m world.Member, h *HostFacts, add func(cure string, commands ...string) *Finding) {
	cure := "Start it again."
	switch {
	case h.Masked != "":
		cure = "Somebody has masked it. If the reason for that is gone, start it."
	case h.evidence().Frozen:
		cure = "Restart it."
	case h.Failure != "" && h.evidence().Unowned == "":
		cure = "Correct what its log names, if that still holds. Then start it again."
	}
	all := lists.Filter(j.members, func(m world.Member) bool {
		return j.canStart(m) && !j.hasMoved(m) && j.whyPrecious(j.hostFacts(m.Host)) == "" && (!j.isAhead(j.hostFacts(m.Host)) || j.canCatchUp(m))
	})
	f := add(cure).offer(j.startMembers(lists.Map(all, func(m world.Member) string { return m.Host })...))
	switch {
	case h.suspectNeed() != "":
		f.require(h.suspectNeed(), h.Host)
	case !j.isAhead(h):
		f.offer(j.replaceMember(m))
	}
}

// adviseWithoutHost is for a member whose host was not read, since the inventory has none or there is no inventory.
func (j *judge) adviseWithoutHost(m world.Member, add func(cure string, commands ...string) *Finding) {
	spare := j.Cluster.Member(m.ID).Host != "" // a host of the inventory that is not among its members
	successor := slices.ContainsFunc(j.listStrangers(), func(host string) bool { return cmp.Or(j.hostSpec(host).Member.Name, host) == m.Name })
	switch {
	case !j.inventory() && (j.isUnborn(m) || m.Learner):
		add("If it is being added at this moment, check again in a minute. Otherwise start etcd on its host, or remove it.", j.etcdctl("member remove "+m.ID))
	case !j.inventory() && m.Foreign != "":
		add("If this cluster is the right one, replace the member: its data is then set aside.").offer(j.replaceMember(m))
	case !j.inventory():
		add("Start its host and etcd again. With an inventory, the check also reads the host, and prints what helps.", j.etcdplay("check")...)
	case j.isUnborn(m) || m.Learner:
		add("If nobody is adding it at this moment, remove it.").offer(j.removeMember(m))
	case successor:
		add("Its host has another address now, and no data of it. Remove the member, so that the host can join again.").offer(j.removeMember(m))
	case spare:
		add("Add its host to members in the inventory, so that the check reads it too.").require(NeedSettings).offer(j.removeMember(m).leaveToPerson())
	default:
		add("Start its host and etcd again. Add the host to the inventory, so that the check reads it too.").require(NeedHost).offer(j.removeMember(m).leaveToPerson())
	}
}

// replaceMember returns the remedy that replaces the member, or removes it if the inventory has no host for it.
func (j *judge) replaceMember(m world.Member) Remedy {
	host := j.hostOf(m)
	switch {
	case host == "":
		return j.removeMember(m).leaveToPerson()
	case m.Health == world.Healthy:
		return j.newRemedy(costsACopy, "replace-member", "failed="+host, "even_if_healthy=true")
	}
	return j.newRemedy(costsACopy, "replace-member", "failed="+host)
}

// restorePresent returns the remedy that makes a new cluster of a snapshot of the one that serves.
func (j *judge) restorePresent() Remedy {
	return j.newRecovery("Clients are stopped meanwhile, and what they write after the snapshot is lost. It has to be confirmed by typing.", "restore-v3", "even_if_healthy=true")
}

// replaceMachine returns the remedy for a member whose machine is lost.
func (j *judge) replaceMachine(m world.Member) Remedy {
	const only = "Only if the machine is lost for good: "
	if len(j.Spares) > 0 && j.spare() == "HOST" {
		return j.newRemedy(only+"the cluster goes on without it.", "remove-member", "member="+m.Host, "lost=true", "allow_no_tolerance=true")
	}
	return j.newRemedy(only+"a new member on another host gets the data of the others.", "replace-member", "failed="+m.Host, "replacement="+j.spare())
}

// removeMember returns the remedy that takes a member without a vote, or one that is down, off the member list.
func (j *judge) removeMember(m world.Member) Remedy {
	vars := []string{"id=" + m.ID}
	if b := j.Cluster.Budget(); b.Healthy-world.Quorum(b.Voters-1) <= 0 {
		vars = append(vars, "allow_no_tolerance=true")
	}
	return j.newRemedy("Nothing is lost: the cluster goes on without that member.", "remove-member", vars...)
}
