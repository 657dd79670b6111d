package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// outage sorts the voters of a cluster without a quorum by what they can do for a new one.
type outage struct {
	voters, quorum int
	running        []world.Member // on their own data, and wait for the others
	stopped        []world.Member // can be started
	blocked        []world.Member // may have their data, but a person has to do something first
	dead           []world.Member // have no data that they could start with
}

func (j *judge) sortVoters() (o outage) {
	for _, m := range j.members {
		h := j.hostFacts(m.Host)
		switch {
		case m.Learner:
			continue
		case m.Version != "":
			o.running = append(o.running, m)
		case j.whyUnusable(m) != "", h == nil && j.isUnborn(m):
			o.dead = append(o.dead, m)
		case m.Refused:
			o.running = append(o.running, m)
		case h == nil || h.Manager != "" || j.findObstacle(h) != nil:
			o.blocked = append(o.blocked, m)
		case j.canStart(m):
			o.stopped = append(o.stopped, m)
		case h.runs():
			o.running = append(o.running, m)
		default: // a run has masked it
			o.blocked = append(o.blocked, m)
		}
		o.voters++
	}
	o.quorum = world.Quorum(o.voters)
	return o
}

// findCommitted returns the highest index that any data of this cluster knows to be committed.
func (j *judge) findCommitted() uint64 {
	_, committed := j.findProgress()
	for i := range j.Hosts {
		if h := &j.Hosts[i]; j.isOwnData(h) {
			committed = max(committed, h.Evidence.Data.Commit, h.Evidence.Data.Applied)
		}
	}
	return committed
}

// isBehind reports whether the log of the member lacks entries that were committed.
func (j *judge) isBehind(m world.Member) bool {
	d := j.hostFacts(m.Host).evidence().Data
	return d != nil && d.LogReadable && d.Index < j.findCommitted()
}

// chooseStarts returns the stopped members that may be started. A quorum of members that are behind could
// elect one of them, and overwrite what was committed. So of these, one less than a quorum may run.
func (j *judge) chooseStarts(o outage) (starts []world.Member) {
	behind := len(lists.Filter(o.running, j.isBehind))
	for _, m := range o.stopped {
		if j.isBehind(m) {
			if behind++; behind >= o.quorum {
				continue
			}
		}
		starts = append(starts, m)
	}
	return starts
}

// judgeOutage is for a cluster without a quorum, also if no member answers. Its finding names all voters
// that are down, so that these have findings of their own only for what a person has to do.
func (j *judge) judgeOutage() {
	o := j.sortVoters()
	starts := j.chooseStarts(o)
	able := slices.Concat(o.running, starts)
	moved := lists.Filter(able, j.hasMoved)
	code, cause := j.describeOutage(o)
	add := func(cure string, commands ...string) *Finding {
		return j.add(Critical, code, wholeCluster, cause, cure, commands...)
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
		return "unreachable", capital(j.Cluster.Why) + "."
	case !j.Cluster.Known:
		return "unreachable", capital(j.Cluster.Why) + ". On the hosts: " + down + "."
	case len(o.running) < o.quorum:
		return "no-quorum", fmt.Sprintf("%d of %s, and %d are needed. Down: %s.", len(o.running), plural(o.voters, "voter runs", "voters run"), o.quorum, down)
	}
	cause = fmt.Sprintf("%s, which is enough for a quorum of %d, but have no leader.", plural(len(o.running), "voter runs", "voters run"), o.quorum)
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

// adviseAfterStart adds what helps if members end again after their start, although host and data show no fault.
func (j *judge) adviseAfterStart(f *Finding, starts []world.Member, obstacles []*HostFacts) {
	failing := false
	for _, name := range hostsOf(starts) {
		h := j.hostFacts(name)
		if need := h.suspectNeed(); need != "" && cmp.Or(f.Need, need) == need {
			f.require(need, append(f.Hosts, name)...)
		}
		failing = failing || h.Failure != "" || h.Loops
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
		if need := h.suspectNeed(); need != "" && cmp.Or(f.Need, need) == need {
			f.require(need, append(f.Hosts, h.Host)...)
		}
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
	cure := "An election takes a few seconds: check again. If there is still no leader, the members do not reach each other on their peer URLs: look at the network between them, and at their logs."
	if !j.Cluster.Known {
		cure = "An election takes a few seconds: check again. Then check that this machine reaches the client URLs, and what the logs say."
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
		f := add("Look whether the hosts that cannot be read are off, cut off or overloaded, and start them again.", commands...).require(NeedHost, unread...)
		for _, r := range j.listRecoveries(unread) {
			r.Cost = "Only if " + list(unread) + " will never come back: " + strings.ToLower(r.Cost[:1]) + r.Cost[1:]
			f.offer(r.leaveToPerson())
		}
	case len(obstacles) > 0:
		add("Correct first what keeps etcd from serving on " + list(lists.Map(obstacles, func(h *HostFacts) string { return h.Host })) + ".")
	case managed >= 0:
		add(j.Hosts[managed].Manager+" runs etcd on the hosts. Correct what these logs name; it then starts etcd by itself.", j.logOn(&j.Hosts[managed])...)
	default:
		add("Start " + list(lists.Map(o.blocked, j.labelOf)) + " again. Add the hosts to the inventory, so that the check reads them too.").require(NeedHost)
	}
}

// adviseRecovery is for a cluster of which too few members have data for a quorum.
func (j *judge) adviseRecovery(add func(cure string, commands ...string) *Finding) {
	recoveries := j.listRecoveries(nil)
	empty := !slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return !h.NoData })
	switch {
	case j.Client.API == 2:
		add("Too few members have their data for a quorum. Continue with the data of one of them.", j.etcdplay("plan", "force-new-cluster-v2", "--var", "survivor=HOST")...).require(NeedData)
	case len(recoveries) > 0:
		add("Too few members have their data for a quorum, so starting them does not help. Make a new cluster of the most data that is left.").offer(recoveries...)
	case empty:
		add("If the cluster is new, create it. If its hosts or their data were lost, restore a snapshot. These plans change nothing yet.",
			slices.Concat(j.etcdplay("plan", "bootstrap"), j.etcdplay("plan", "restore-v3", "--var", "snapshot=/PATH"))...).require(NeedData)
	default:
		add("No member has a whole database, and the inventory knows no backup. Restore a snapshot from elsewhere. The plan changes nothing yet.",
			j.etcdplay("plan", "restore-v3", "--var", "snapshot=/PATH")...).require(NeedData)
	}
}

// findSurvivor returns the host whose database has the most writes, and their revision; "" if no database is
// of use. The revision is 0 if it was not read.
func (j *judge) findSurvivor() (host string, revision int64) {
	for i := range j.Hosts {
		h := &j.Hosts[i]
		d, m := h.evidence().Data, j.memberOn(h.Host)
		switch {
		case h.Why != "" || h.NoData:
		case d == nil && m != nil && j.whyUnusable(*m) == "":
			if host == "" || m.Revision > revision {
				host, revision = h.Host, m.Revision
			}
		case j.isOwnData(h) && !d.Removed && (d.Whole || d.Locked) && d.Outline != nil && (host == "" || d.Outline.Revision > revision):
			host, revision = h.Host, d.Outline.Revision
		}
	}
	return host, revision
}

// listRecoveries returns the ways to a new cluster without the lost hosts, the one that loses least first.
func (j *judge) listRecoveries(lost []string) (all []Remedy) {
	if j.Client.API == 2 || len(lost) == len(j.Hosts) {
		return nil
	}
	var vars []string
	if len(lost) > 0 {
		vars = append(vars, "lost="+listHosts(lost))
	}
	foreign := lists.Filter(j.Hosts, func(h HostFacts) bool { return h.outline() != nil && !j.isOwnData(&h) })
	if slices.ContainsFunc(foreign, func(h HostFacts) bool { return h.runs() }) {
		vars = append(vars, "even_if_other=true")
	}
	const typed = " That has to be confirmed by typing."
	survivor, revision := j.findSurvivor()
	if survivor != "" {
		own, upTo := slices.Clone(vars), ""
		if len(foreign) > 0 {
			own = append(own, "survivor="+survivor)
		}
		if revision > 0 {
			upTo = fmt.Sprintf(", which has revision %d", revision)
		}
		all = append(all, j.newRemedy("Writes are lost that are not in the database on "+survivor+upTo+"."+typed, "recover-quorum-v3", own...))
	}
	if b := cmp.Or(j.findNewestBackup(j.id), j.findNewestBackup("")); b != nil {
		cost := fmt.Sprintf("Writes are lost that are not in the backup of %s, which has revision %d.", b.Taken.UTC().Format(time.DateTime), b.Revision)
		all = append(all, j.newRemedy(cost+typed, "restore-v3", append([]string{"snapshot=latest"}, vars...)...))
		if b.ClusterID == j.id && revision > 0 && b.Revision > revision {
			slices.Reverse(all)
		}
	}
	return all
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
