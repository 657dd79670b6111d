package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// judgeOutage is for a cluster without a quorum, also if no member answers. Its finding names all voters
// that are down, so that these have findings of their own only for what a person has to do.
func (j *judge) judgeOutage() {
	v, obstacles := j.state.SortVoters(), j.judgeObstacles()
	code, cause := j.describeOutage(v)
	f := j.add(Critical, code, wholeCluster, cause, "")
	suspects := j.members
	if len(v.Running) < v.Quorum { // so these only wait
		suspects = membersOf(slices.Concat(v.Stopped, v.Blocked))
	}
	f.Clues = j.listClues(suspects...)
	moved := hostsOn(v.Scattered())
	fails := slices.ContainsFunc(v.Able(), (*recovery.Machine).HasMoved) || slices.ContainsFunc(v.Starts, func(m *recovery.Machine) bool { return m.Fails })
	// While a start may do, a new cluster is named only once something speaks against that.
	steps := lists.Filter(j.steps, func(s recovery.Step) bool {
		return s.Doubt != recovery.HostFirst && (s.Doubt != recovery.IsLost || !v.Suffice() || fails) && (s.Doubt != recovery.Unproven || v.Suffice() && fails)
	})
	begins := func(a recovery.Action) bool { return len(steps) > 0 && steps[0].Action == a }
	switch {
	case !j.inventory():
		j.adviseOutageWithoutHosts(f, v)
		return
	case begins(recovery.Resume):
		j.adviseResume(f, steps[0], obstacles)
	case begins(recovery.Readdress):
		f.Cause += fmt.Sprintf(" The peer URLs of %s differ between the inventory and the member list.", prose.List(moved))
		f.Cure = "If the inventory is right, move the members to their new addresses."
	case begins(recovery.Start):
		f.Cure = "Start the members that are down. If they do not come back, their logs say why."
	case v.Suffice() && len(moved) == 0:
		j.adviseElection(f, v)
	case len(obstacles) > 0 || !v.AreTooFew():
		j.adviseBlocked(f, v, obstacles)
	default:
		j.adviseRecovery(f, steps)
	}
	if begins(recovery.Start) || begins(recovery.Readdress) { // both start etcd
		for _, host := range hostsOn(v.Starts) {
			f.requireSuspected(j.observedHost(host))
		}
	}
	j.offerSteps(f, steps)
}

func membersOf(machines []*recovery.Machine) []world.Member {
	return lists.Map(machines, func(m *recovery.Machine) world.Member { return m.Member })
}

// findLeader returns the member that a quorum names as its leader, and that does so itself; nil if there is none.
func findLeader(v recovery.Voters) *world.Member {
	running := membersOf(v.Running)
	return lists.Find(running, func(m world.Member) bool {
		return m.Leader == m.ID && len(lists.Filter(running, func(r world.Member) bool { return r.Leader == m.ID })) >= v.Quorum
	})
}

func hostsOf(members []world.Member) []string {
	return lists.Map(members, func(m world.Member) string { return m.Host })
}

// describeOutage returns the code of the finding, and what is known of the voters.
func (j *judge) describeOutage(v recovery.Voters) (code, cause string) {
	var states []string
	by := map[string][]string{}
	for _, m := range j.members {
		if m.Learner || j.Cluster.Known && slices.Contains(v.Running, findMachine(j.state, m)) {
			continue
		}
		state := j.describeDownWith(m, "")
		if j.isUnborn(m) {
			state += "; it has never served, but has counted toward the quorum since it was added"
		}
		states, by[state] = lists.AppendNew(states, state), append(by[state], j.labelOf(m))
	}
	down := strings.Join(lists.Map(states, func(state string) string { return prose.List(by[state]) + " (" + state + ")" }), ", ")
	switch {
	case !j.Cluster.Known && down == "":
		return "unreachable", engine.Capitalize(j.Cluster.Why) + "."
	case !j.Cluster.Known:
		return "unreachable", engine.Capitalize(j.Cluster.Why) + ". On the hosts: " + down + "."
	case len(v.Running) < v.Quorum:
		return "no-quorum", fmt.Sprintf("%d of %s, and writes need %d. Down: %s.", len(v.Running), countDoing(v.Count, "voter", "run"), v.Quorum, down)
	}
	state := "there is no leader"
	if leader := findLeader(v); leader != nil {
		state = "reads time out, although " + j.labelOf(*leader) + " is the leader"
	}
	cause = fmt.Sprintf("%s, which is enough for a quorum of %d, but %s.", countDoing(len(v.Running), "voter", "run"), v.Quorum, state)
	if down != "" {
		cause += " Down: " + down + "."
	}
	return "no-leader", cause
}

// judgeObstacles returns the hosts on which no etcd can serve. Each that was read gets a finding, unless it has one.
func (j *judge) judgeObstacles() (hosts []*HostFacts) {
	for i := range j.Hosts {
		h := &j.Hosts[i]
		o := j.findObstacle(h)
		if o == nil {
			continue
		}
		if hosts = append(hosts, h); !o.elsewhere && o.need != NeedHost {
			j.add(Critical, "member-down", h.Host, fmt.Sprintf("etcd cannot serve on %s: %s.", h.Host, cmp.Or(o.why, h.describe())), o.cure, o.commands...).require(o.need, h.Host)
		}
	}
	return hosts
}

// adviseOutageWithoutHosts is for a check without an inventory.
func (j *judge) adviseOutageWithoutHosts(f *Finding, v recovery.Voters) {
	f.Cure = "Start the members that are down."
	switch {
	case !j.Cluster.Known:
		f.Cure = "Check the endpoints and the network, then whether etcd runs on the hosts."
		return
	case v.Suffice():
		j.adviseElection(f, v)
		return
	case slices.ContainsFunc(v.Blocked, func(m *recovery.Machine) bool { return m.Member.Silent }):
		f.Cure = "Check whether the hosts that do not answer are powered off, disconnected or overloaded, and start etcd there again."
	}
	if slices.ContainsFunc(j.members, j.isUnborn) {
		f.Cure += fmt.Sprintf(" A new member starts on an empty data directory, with --initial-cluster-state=existing and --initial-cluster=%s.", j.initialCluster())
	}
	f.Cure, f.Commands = f.Cure+" With an inventory, the check also reads the hosts, and suggests a fix.", j.etcdplay("check")
}

// adviseResume is for a cluster that a run has stopped, and not started again.
func (j *judge) adviseResume(f *Finding, s recovery.Step, unread []*HostFacts) {
	f.Cure = "Resume run " + j.findHolder(j.observedHost(s.On[0].Member.Host)).ID + ", which stopped the members. The run starts them once their data is ready."
	for _, h := range j.Hosts {
		f.requireSuspected(&h)
	}
	if len(unread) > 0 && f.Need == "" { // the run may have been told that they are lost
		f.require(NeedHost, lists.Map(unread, func(h *HostFacts) string { return h.Host })...)
	}
}

// adviseElection is for enough voters that run and have no leader.
func (j *judge) adviseElection(f *Finding, v recovery.Voters) {
	var cut, pairs, logs []string
	for _, m := range v.Running {
		h := j.observedHost(m.Member.Host)
		if others := j.findCutHosts(h); len(others) > 0 {
			cut, pairs = lists.AppendNew(cut, append(others, h.Host)...), append(pairs, "from "+h.Host+" to "+prose.List(others))
		}
		if h != nil && m.Process != recovery.Waiting {
			logs = append(logs, j.logOn(h)...)
		}
	}
	if len(cut) > 0 {
		f.require(NeedNetwork, cut...).Cure = "There is no connection " + strings.Join(pairs, ", nor ") + ": check the network and the firewalls between their peer URLs."
		return
	}
	f.passes().Commands, f.Cure = logs, "Check again in a few seconds. If there is still no leader, the members' logs show what they are waiting for."
	if !j.Cluster.Known {
		f.Cure = "Check again in a few seconds. Then check that this machine reaches the client URLs, and what the logs say."
	} else if findLeader(v) != nil {
		f.Cure = "Check again in a few seconds. If reads still time out, the members are too slow: check the disks and the CPU load of their hosts, and their logs."
	}
}

// adviseBlocked is for a cluster that needs a person before anything else, since hosts cannot be read or cannot run etcd.
func (j *judge) adviseBlocked(f *Finding, v recovery.Voters, obstacles []*HostFacts) {
	var unread []string
	for _, h := range obstacles {
		if h.Why != "" {
			unread, f.Commands = append(unread, h.Host), append(f.Commands, j.findObstacle(h).commands...)
		}
	}
	switch managed := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return h.Manager != "" }); {
	case len(unread) > 0:
		f.require(NeedHost, unread...).Cure = "Check whether the hosts that cannot be read are powered off, disconnected or overloaded, and start them again."
		if len(unread) == len(j.Hosts) {
			f.Cure += " If all of them are permanently lost, list new hosts in members in the inventory. The next check then shows how to restore a backup onto them."
		}
	case len(obstacles) > 0:
		f.Cure = "First fix what keeps etcd from serving on " + prose.List(lists.Map(obstacles, func(h *HostFacts) string { return h.Host })) + "."
	case managed >= 0:
		f.Cure = j.Hosts[managed].Manager + " runs etcd on the hosts. Fix the errors in the logs below; " +
			"etcd is then started automatically." + j.adviseManagedRecovery()
		f.Commands = j.logOn(&j.Hosts[managed])
	default:
		f.require(NeedHost).Cure = "Start " + prose.List(lists.Map(membersOf(v.Blocked), j.labelOf)) + " again. Add the hosts to the inventory, so that the check reads them too."
	}
}

// adviseRecovery is for a cluster of which too few members have data for a quorum.
func (j *judge) adviseRecovery(f *Finding, steps []recovery.Step) {
	restore := j.etcdplay("plan", "restore-v3", "--var", "snapshot=/PATH")
	switch {
	case j.manager().OwnWay(etcdunit.Recover) != "" && etcdunit.TraitsOf(j.Client.Unit).IsUnit:
		f.Cure = "Too few members have their data for a quorum." + j.adviseManagedRecovery()
	case j.Client.API == 2:
		f.Cure, f.Commands = "Too few members have their data for a quorum. Continue with the data of one of them.", j.etcdplay("plan", "force-new-cluster-v2", "--var", "survivor=HOST")
	case len(steps) > 0:
		f.Cure = "Too few members have their data for a quorum, so starting them does not help. Rebuild the cluster from the most complete data that is left."
	case !slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return !h.NoData }):
		f.Cure = "If the cluster is new, bootstrap it. If its hosts or their data were lost, restore a snapshot. These plans change nothing yet."
		f.Commands = slices.Concat(j.etcdplay("plan", "bootstrap"), restore)
	default:
		f.Cure, f.Commands = "No member has an intact database, and no backup was found through the inventory. Restore a snapshot from elsewhere. The plan changes nothing yet.", restore
	}
	if !slices.ContainsFunc(steps, func(s recovery.Step) bool {
		return s.Refusal.ID == "" && s.Doubt != recovery.Older && s.Doubt != recovery.Rival
	}) {
		f.require(NeedData)
	}
}

// initialCluster is the setting of that name with which a new member starts.
func (j *judge) initialCluster() string {
	var all []string
	for _, m := range j.members {
		for _, u := range m.PeerURLs {
			all = append(all, cmp.Or(m.Name, m.Host, "NAME")+"="+u)
		}
	}
	return strings.Join(all, ",")
}
