package check

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// Package recovery chooses the steps. This file gives each its command and its words.

// listSteps returns the steps with these actions on a machine, or with nil on any.
func (j *judge) listSteps(on *recovery.Machine, actions ...recovery.Action) []recovery.Step {
	return lists.Filter(j.steps, func(s recovery.Step) bool {
		return slices.Contains(actions, s.Action) && (on == nil || slices.Contains(s.On, on))
	})
}

func hostsOn(machines []*recovery.Machine) []string { return hostsOf(membersOf(machines)) }

// offerSteps gives the finding their remedies. It is the only way to one that cannot be undone, and is not Manual.
func (j *judge) offerSteps(f *Finding, steps []recovery.Step) *Finding {
	for _, s := range steps {
		if s.Action == recovery.Resume {
			return f.offer(j.continueRun(*j.findHolder(j.observedHost(s.On[0].Member.Host)))...)
		}
		r := j.describeStep(s)
		if r.Playbook == "" {
			continue
		}
		r = j.addCondition(s, r)
		r.Manual, r.LostRevisions = s.Doubt != recovery.Shown, max(s.Loss, 0)
		if r.Waits = !r.Manual && s.Refusal.ID != ""; r.Waits {
			r.Cost = fmt.Sprintf("Blocked for now by safety rule %s: %s. %s", s.Refusal.ID, s.Refusal.Text, r.Cost)
		}
		if empty := j.listWithoutLog(); s.Action.MakesCluster() && len(f.Remedies) == 0 && len(empty) > 1 {
			r.Cost += " Find out first why " + prose.List(empty) + " lost their data at the same time."
		}
		if f.offer(r); s.Doubt != recovery.Elsewhere {
			continue
		}
		for _, h := range j.Hosts {
			if o := j.doubts[h.Host]; o != nil && (s.Action.MakesCluster() || h.Host == s.On[0].Member.Host) && !slices.Contains(f.Hosts, h.Host) {
				f.Cause, f.Cure = fmt.Sprintf("%s On %s, %s.", f.Cause, h.Host, o.why), o.cure
				f.require(o.need, append(f.Hosts, h.Host)...)
			}
		}
	}
	return f
}

// addCondition puts what only a person can know before the cost of a step.
func (j *judge) addCondition(s recovery.Step, r Remedy) Remedy {
	host, isCluster := s.On[0].Member.Host, s.Action.MakesCluster()
	switch s.Doubt {
	case recovery.OtherHistory:
		if !isCluster {
			return r.withConditionalCost("Only if the cluster has the right data", "data that exists only on "+host+" is set aside, and clients can no longer read it.")
		} else if s.On[0].Diverged {
			return r.withCondition("Only if " + host + " has the right data")
		}
		return r.withCondition("Only if you do not need the writes that a host has and the cluster lacks")
	case recovery.IsLost:
		if isCluster {
			return r.withConditionalCost("Only if "+prose.List(j.listLost())+" will never come back", strings.ToLower(r.Cost[:1])+r.Cost[1:])
		} else if s.Action == recovery.Remove {
			r.Cost = afterRemoval
		}
		return r.withConditionalCost("Only if the machine is permanently lost", r.Cost)
	case recovery.HostFirst:
		return r.withCondition("Only once the hosts can be read, and can run etcd")
	case recovery.Unproven:
		cost := "the data is set aside, and a new member may not start either."
		if isCluster {
			cost += " " + r.Cost
		} else if s.Action == recovery.Join {
			return r.withConditionalCost("Only if its data has no writes that the cluster lacks", "the data could not be compared, and is set aside.")
		}
		return r.withConditionalCost("Only if you know that the data is the cause (the check found no evidence)", cost)
	case recovery.Elsewhere:
		if r.setsDataAside && !j.hasOtherData(s.On[0]) {
			r.Cost = "The data on " + host + " is set aside."
		}
		return r.withCondition("Only if the state described above is intended")
	case recovery.Older:
		return r.withCondition("Only if the newer data cannot be used")
	case recovery.Rival:
		return r.withConditionalCost("Only if "+host+" has the right data", "another database has different values at the same revision. "+r.Cost)
	case recovery.Mistyped:
		return r.withConditionalCost("Only if the inventory is right", "the member is restarted at that address.")
	case recovery.ServesOthers:
		return r.withConditionalCost("Only if these members serve no other client either", "etcd is restarted on their hosts.")
	}
	return r
}

// hasOtherData reports whether the machine's data cannot be compared with the cluster's by revisions.
func (j *judge) hasOtherData(m *recovery.Machine) bool {
	return m.Member.Foreign != "" || world.IsOtherCluster(m.Stored.Cluster, j.id) || j.differs(m.Member)
}

// describeStep returns a zero Remedy if no playbook can take the step.
func (j *judge) describeStep(s recovery.Step) (r Remedy) {
	m, lost := s.On[0], s.Doubt == recovery.IsLost
	host := j.hostOf(m.Member)
	switch s.Action {
	case recovery.Start, recovery.Restart:
		return j.startMembers(hostsOn(s.On)...)
	case recovery.Readdress:
		return j.changeAddresses(hostsOn(s.On))
	case recovery.MoveLeader:
		if host != "" {
			return j.newRemedy(costsNothing, "move-leader", "to="+host)
		}
	case recovery.Promote:
		return j.newRemedy(costsNothing, "promote-member", "member="+host)
	case recovery.Retire:
		return j.newRemedy(costsAStray, "stop-stray", "hosts="+host)
	case recovery.Remove:
		return j.removeMember(m.Member)
	case recovery.Vacate:
		r = j.removeMember(m.Member, "rejoin=true")
		r.Cost, r.Rejoins = "Nothing is lost. The host joins again in a later step.", []string{host}
	case recovery.Replace:
		switch {
		case !lost:
			r = j.replaceMember(m.Member)
		case len(j.Spares) > 0 && j.spare() == "HOST", s.Refusal.ID == "Q9": // no member can be added now
			return j.newRemedy("the cluster continues without that member.", "remove-member", "member="+host, "lost=true", "allow_no_tolerance=true")
		default:
			return j.newRemedy("a new member on another host gets the data of the others.", "replace-member", "failed="+host, "replacement="+j.spare())
		}
	case recovery.Join:
		switch {
		case lost && j.spare() != "HOST":
			return j.newRemedy("the spare becomes a member.", "scale", "new="+j.spare())
		case !lost && j.observedHost(host).NoData:
			r = j.newMemberRemedy("join-member", "new="+host)
		case !lost:
			r = j.newMemberRemedy("join-member", "new="+host, "set_old_data_aside=true")
		}
	default:
		return j.describeNewCluster(s)
	}
	if r.setsDataAside && j.hasOtherData(m) {
		r.Cost = "The cluster keeps its data. Data that exists only on " + host + " is set aside."
	}
	return r
}

// changeAddresses returns the remedy for members that have moved. Without a quorum, it may end in a recovery.
func (j *judge) changeAddresses(hosts []string) Remedy {
	var choices []string
	if recoveries := j.listSteps(nil, recovery.Recover); !j.hasQuorum() && len(recoveries) == 1 {
		choices = j.listChoicesOfData(recoveries[0])
	}
	cost := j.describeStartCost(hosts) + " Each of these members is restarted."
	if len(choices) > 0 {
		cost = "Each of these members is restarted. " +
			"If they do not reach a quorum, the cluster is recovered from one member's data, and the other data is set aside. " +
			"You must type a confirmation for that."
	}
	return j.newRemedy(cost, "change-address", append([]string{"hosts=" + listHosts(hosts)}, choices...)...)
}

// describeNewCluster is describeStep for the actions that make one.
func (j *judge) describeNewCluster(s recovery.Step) Remedy {
	var vars []string
	if lost := j.listLost(); len(lost) > 0 {
		vars = append(vars, "lost="+listHosts(lost))
	}
	const later = "The cluster is unavailable during the restore, and everything written since the data loss is discarded. You must type a confirmation."
	const typed = " You must type a confirmation."
	host, b := s.On[0].Member.Host, j.findBackup()
	switch {
	case s.Action == recovery.Rebuild:
		isUnfit := func(m world.Member) bool { return j.differs(m) || j.isDoubled(m) }
		right := slices.IndexFunc(j.Cluster.Complete(), func(m world.Member) bool { return j.observedHost(m.Host) != nil && !isUnfit(m) })
		if right >= 0 && slices.ContainsFunc(j.members, isUnfit) {
			vars = append(vars, "snapshot_on="+j.Cluster.Complete()[right].Host)
		}
		return j.restorePresent(vars...)
	case j.hasQuorum() && s.Action == recovery.Restore:
		return j.newRestore(later, b, b.Name, append(vars, "even_if_healthy=true")...)
	case j.hasQuorum():
		return j.newRecovery(later, "restore-v3", append(vars,
			"snapshot="+path.Join(j.observedHost(host).DataDir, "member/snap/db"), "snapshot_on="+host, "snapshot_from_data_dir=true", "even_if_healthy=true")...)
	}
	vars = append(vars, j.listChoicesOfData(s)...)
	if s.Action == recovery.Restore {
		cost := fmt.Sprintf("You lose all writes that are not in the backup of %s, which has revision %d.", b.Taken.UTC().Format(time.DateTime), b.Revision)
		return j.newRestore(cost+typed, b, "latest", vars...)
	}
	cost := "You lose all writes that are not in the database on " + host
	if revision := s.On[0].Copy.Revision; revision > 0 {
		cost += fmt.Sprint(", which has revision ", revision)
	}
	return j.newRecovery(cost+"."+typed, "recover-quorum-v3", vars...)
}

// listChoicesOfData returns the variables that a new cluster needs in place of one without a quorum, if the hosts have
// data of several clusters or histories.
func (j *judge) listChoicesOfData(s recovery.Step) (vars []string) {
	foreign := lists.Filter(j.Hosts, func(h HostFacts) bool { return h.outline() != nil && !j.isOwnData(&h) })
	if slices.ContainsFunc(foreign, func(h HostFacts) bool { return h.runs() }) {
		vars = append(vars, "even_if_other=true")
	}
	if s.Action == recovery.Recover && (len(foreign) > 0 || s.Doubt == recovery.Rival) {
		vars = append(vars, "survivor="+s.On[0].Member.Host)
	}
	return vars
}

// listLost returns the hosts that a new cluster would have to do without.
func (j *judge) listLost() []string {
	return hostsOn(lists.Filter(j.state.Machines, (*recovery.Machine).MayBeLost))
}

// startMembers returns the remedy that starts these hosts, or restarts those on which etcd runs.
func (j *judge) startMembers(hosts ...string) Remedy {
	vars := []string{"hosts=" + listHosts(hosts)}
	has := func(is func(h *HostFacts) bool) bool {
		return slices.ContainsFunc(hosts, func(name string) bool { return is(j.observedHost(name)) })
	}
	if has(func(h *HostFacts) bool {
		m := j.memberOn(h.Host)
		return h.runs() && (m == nil || m.Health != world.Healthy)
	}) {
		vars = append(vars, "restart=true")
	}
	if has(func(h *HostFacts) bool { return h.observation().Unowned != "" }) {
		vars = append(vars, "own_data=true")
	}
	r := j.newRemedy(j.describeStartCost(hosts), "start-member", vars...)
	r.Manual = has(j.hasDivergedWAL)
	return r
}

// replaceMember returns the remedy that replaces the member, or removes it if the inventory has no host for it.
func (j *judge) replaceMember(m world.Member) Remedy {
	host := j.hostOf(m)
	switch {
	case host == "":
		return j.removeMember(m)
	case m.Health == world.Healthy || m.Refused:
		return j.newMemberRemedy("replace-member", "failed="+host, "even_if_healthy=true")
	}
	return j.newMemberRemedy("replace-member", "failed="+host)
}

const afterRemoval = "the cluster continues without that member."

// removeMember returns the remedy that takes a member without a vote, or one that is down, off the member list.
func (j *judge) removeMember(m world.Member, more ...string) Remedy {
	vars := append([]string{"id=" + m.ID}, more...)
	if b := j.Cluster.Budget(); b.Healthy-world.Quorum(b.Voters-1) <= 0 {
		vars = append(vars, "allow_no_tolerance=true")
	}
	return j.newRemedy("Nothing is lost: "+afterRemoval, "remove-member", vars...)
}

// restorePresent returns the remedy that makes a new cluster of a snapshot of the one that serves.
func (j *judge) restorePresent(vars ...string) Remedy {
	return j.newRecovery("The cluster is unavailable during the restore, and anything written after the snapshot is lost. You must type a confirmation.",
		"restore-v3", append(vars, "even_if_healthy=true")...)
}

// newRestore is newRemedy for the restore of a backup, which the playbook finds by name. See newRecovery.
func (j *judge) newRestore(cost string, b *backup.Backup, name string, vars ...string) Remedy {
	vars = append([]string{"snapshot=" + name}, vars...)
	if b.HasAlarm {
		vars = append(vars, "even_if_alarm=true")
	}
	return j.newRemedy(cost, "restore-v3", vars...)
}

// newRecovery is newRemedy for a playbook that makes a new cluster of present data. An alarm in that data
// is left to a later step, which needs the new ID in the inventory, and so a run that has ended well.
func (j *judge) newRecovery(cost, playbook string, vars ...string) Remedy {
	if len(j.Cluster.Alarms) > 0 || slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.outline() != nil && h.outline().HasAlarm }) {
		vars = append(vars, "even_if_alarm=true")
	}
	return j.newRemedy(cost, playbook, vars...)
}
