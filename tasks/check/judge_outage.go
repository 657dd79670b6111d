package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// judgeOutage is for a cluster without a quorum, also if no member answers. Its finding names all voters
// that are down, so that these have findings of their own only for what a person has to do.
func (j *judge) judgeOutage() {
	o := j.sortVoters()
	starts := j.chooseStarts(o)
	able := slices.Concat(o.running, starts)
	moved := lists.Filter(able, j.hasMoved)
	code, cause := j.describeOutage(o)
	add := func(cure string, commands ...string) *Finding {
		f := j.add(Critical, code, wholeCluster, cause, cure, commands...)
		if f.Clues = j.listClues(o.stopped...); len(o.running) >= o.quorum { // else these only wait
			f.Clues = j.listClues(j.members...)
		}
		return f
	}
	held := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return j.findHolder(&h) != nil })
	obstacles := j.judgeObstacles()
	switch {
	case !j.inventory():
		j.adviseOutageWithoutHosts(o, add)
	case held >= 0 && (len(able) < o.quorum || len(moved) > 0):
		j.adviseResume(*j.findHolder(&j.Hosts[held]), o, obstacles, add)
	case len(able) >= o.quorum && len(moved) > 0 && (len(starts) == 0 || len(moved) == len(able)):
		cause += fmt.Sprintf(" The inventory has other peer URLs for %s than the member list.", list(hostsOf(moved)))
		f := add("If the inventory is right, give the members their new addresses.")
		if len(obstacles) == 0 {
			f.offer(j.changeAddress(hostsOf(moved))).offer(j.listRecoveries(nil)...)
		}
	case len(able) >= o.quorum && len(starts) > 0:
		f := add("Start the members that are down. If they do not come back, their logs say why.").offer(j.startMembers(hostsOf(starts)...))
		j.adviseAfterStart(f, starts, obstacles)
	case len(able) >= o.quorum:
		j.adviseElection(o, add)
	case len(obstacles) > 0 || len(able)+len(o.blocked) >= o.quorum:
		j.adviseBlocked(o, obstacles, add)
	default:
		j.adviseRecovery(add)
	}
}

func hostsOf(members []world.Member) []string {
	return lists.Map(members, func(m world.Member) string { return m.Host })
}

// describeOutage returns the code of the finding, and what is known of the voters.
func (j *judge) describeOutage(o outage) (code, cause string) {
	var states []string
	by := map[string][]string{}
	for _, m := range j.members {
		if m.Learner || j.Cluster.Known && slices.ContainsFunc(o.running, func(r world.Member) bool { return r.ID == m.ID }) {
			continue
		}
		state := strings.TrimPrefix(j.describeDown(m), "on its host, ")
		if j.isUnborn(m) {
			state += "; it counts since its addition, although it has never served"
		}
		states, by[state] = lists.AppendNew(states, state), append(by[state], j.labelOf(m))
	}
	down := strings.Join(lists.Map(states, func(state string) string { return list(by[state]) + " (" + state + ")" }), ", ")
	switch {
	case !j.Cluster.Known && down == "":
		return "unreachable", engine.Capitalize(j.Cluster.Why) + "."
	case !j.Cluster.Known:
		return "unreachable", engine.Capitalize(j.Cluster.Why) + ". On the hosts: " + down + "."
	case len(o.running) < o.quorum:
		return "no-quorum", fmt.Sprintf("%d of %s, and %d are needed. Down: %s.", len(o.running), plural(o.voters, "voter runs", "voters run"), o.quorum, down)
	}
	state := "have no leader"
	if leader := o.findLeader(); leader != nil {
		state = "serve no read in time, although they name " + j.labelOf(*leader) + " as their leader"
	}
	cause = fmt.Sprintf("%s, which is enough for a quorum of %d, but %s.", plural(len(o.running), "voter runs", "voters run"), o.quorum, state)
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
func (j *judge) adviseOutageWithoutHosts(o outage, add func(cure string, commands ...string) *Finding) {
	cure := "Start the members that are down."
	switch {
	case !j.Cluster.Known:
		add("Check the endpoints and the network, then whether etcd runs on the hosts.")
		return
	case len(o.running) >= o.quorum:
		j.adviseElection(o, add)
		return
	case slices.ContainsFunc(o.blocked, func(m world.Member) bool { return m.Silent }):
		cure = "Look whether the hosts that do not answer are off, cut off or overloaded, and start etcd there again."
	}
	if slices.ContainsFunc(j.members, j.isUnborn) {
		cure += fmt.Sprintf(" A new member starts on an empty data directory, with --initial-cluster-state=existing and --initial-cluster=%s.", j.initialCluster())
	}
	add(cure+" With an inventory, the check also reads the hosts, and prints what helps.", j.etcdplay("check")...)
}

// adviseAfterStart adds what a person may choose if members end again after their start, although host and data show no fault.
func (j *judge) adviseAfterStart(f *Finding, starts []world.Member, obstacles []*HostFacts) {
	failing := false
	for _, name := range hostsOf(starts) {
		h := j.hostFacts(name)
		f.requireSuspected(h)
		failing = failing || h.Failure != "" || h.Loops || h.details().history.Result != ""
	}
	if failing && f.Need == "" && len(obstacles) == 0 {
		f.offer(j.listRecoveries(nil)...)
	}
}

// adviseResume is for a cluster that a run has stopped, and not started again.
func (j *judge) adviseResume(run RunFacts, o outage, obstacles []*HostFacts, add func(cure string, commands ...string) *Finding) {
	if slices.ContainsFunc(obstacles, func(h *HostFacts) bool { return h.Why == "" }) {
		j.adviseBlocked(o, obstacles, add)
		return
	}
	f := add("Continue run " + run.ID + ", which has stopped them: it starts the members when their data is right.").offer(j.continueRun(run)...)
	for _, h := range j.Hosts {
		f.requireSuspected(&h)
	}
	if len(obstacles) > 0 && f.Need == "" { // the run may have been told that they are lost
		f.require(NeedHost, lists.Map(obstacles, func(h *HostFacts) string { return h.Host })...)
	}
}

// adviseElection is for enough voters that run and have no leader.
func (j *judge) adviseElection(o outage, add func(cure string, commands ...string) *Finding) {
	var cut, pairs, silent, logs []string
	for _, m := range o.running {
		h := j.hostFacts(m.Host)
		if h == nil {
			continue
		}
		if others := j.findCutHosts(h); len(others) > 0 {
			cut, pairs = lists.AppendNew(cut, append(others, h.Host)...), append(pairs, "from "+h.Host+" to "+list(others))
		}
		if m.Version == "" {
			silent, logs = append(silent, h.Host), append(logs, j.logOn(h)...)
		}
	}
	if len(cut) > 0 {
		add("There is no connection "+strings.Join(pairs, ", nor ")+": look at the network and the firewalls between their peer URLs.").require(NeedNetwork, cut...)
		return
	}
	cure := "Check again in a few seconds. If there is still no leader, their logs say what they wait for."
	if !j.Cluster.Known {
		cure = "Check again in a few seconds. Then check that this machine reaches the client URLs, and what the logs say."
	} else if o.findLeader() != nil {
		cure = "Check again in a few seconds. If that stays, the members are too slow: look at the disks and the processors of their hosts, and at their logs."
	}
	f := add(cure, logs...).passes()
	if len(silent) == 0 {
		return
	}
	if restart := j.startMembers(silent...); j.Cluster.Known {
		f.offer(restart)
	} else {
		restart.Cost = "Only if they serve no other client either: etcd is restarted there."
		f.offer(restart.leaveToPerson())
	}
}

// adviseBlocked is for a cluster that needs a person before anything else, since hosts cannot be read or cannot run etcd.
func (j *judge) adviseBlocked(o outage, obstacles []*HostFacts, add func(cure string, commands ...string) *Finding) {
	var unread, commands []string
	for _, h := range obstacles {
		if h.Why != "" {
			unread, commands = append(unread, h.Host), append(commands, j.findObstacle(h).commands...)
		}
	}
	switch managed := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return h.Manager != "" }); {
	case len(unread) > 0:
		cure := "Look whether the hosts that cannot be read are off, cut off or overloaded, and start them again."
		if len(unread) == len(j.Hosts) {
			cure += " If none will ever come back, write other hosts into members in the inventory. The next check then says how to restore a backup there."
		}
		f := add(cure, commands...).require(NeedHost, unread...)
		for _, r := range j.listRecoveries(unread) {
			r.Cost = "Only if " + list(unread) + " will never come back: " + strings.ToLower(r.Cost[:1]) + r.Cost[1:]
			f.offer(r.leaveToPerson())
		}
	case len(obstacles) > 0:
		add("Correct first what keeps etcd from serving on " + list(lists.Map(obstacles, func(h *HostFacts) string { return h.Host })) + ".")
	case managed >= 0:
		add(j.Hosts[managed].Manager+" runs etcd on the hosts. Correct what these logs name; it then starts etcd by itself."+j.adviseManagedRecovery(), j.logOn(&j.Hosts[managed])...)
	default:
		add("Start " + list(lists.Map(o.blocked, j.labelOf)) + " again. Add the hosts to the inventory, so that the check reads them too.").require(NeedHost)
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
