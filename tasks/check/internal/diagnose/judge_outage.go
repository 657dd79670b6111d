package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// judgeOutage is for a cluster without a quorum, also if no member answers. Its finding names all voters
// that are down, so that these have findings of their own only for what a person has to do.
func (j *judge) judgeOutage() {
	v := j.state.SortVoters()
	blocked := j.judgeObstacles()
	steps := j.steps.ForOutage(v)
	begins := func(a recovery.Action) bool { return len(steps) > 0 && steps[0].Action == a }
	f := j.addOutage(v, begins(recovery.Readdress))
	switch {
	case !j.HasInventory():
		j.adviseOutageWithoutHosts(f, v)
		return
	case begins(recovery.Resume):
		j.adviseResume(f, steps[0], blocked)
	case begins(recovery.Readdress) && steps[0].Doubt == recovery.Rival:
		f.advise(ChooseDataThenMove).require(NeedData)
	case begins(recovery.Readdress):
		f.advise(MoveAddresses)
	case begins(recovery.Start):
		f.advise(StartMembers)
	case v.Suffice() && len(v.Scattered()) == 0:
		j.adviseElection(f, v)
	case len(blocked) > 0 || !v.AreTooFew():
		j.adviseBlocked(f, v, blocked)
	default:
		j.adviseRecovery(f, steps)
	}
	if begins(recovery.Start) || begins(recovery.Readdress) { // both start etcd
		for _, host := range hostsOn(v.Starts) {
			f.requireSuspected(j.Host(host))
		}
	}
	if begins(recovery.Start) {
		j.adviseBlamed(f, hostsOn(v.Starts)...)
	}
	if slices.ContainsFunc(steps, func(s recovery.Step) bool { return s.Action.MakesCluster() }) {
		j.noteConflicts(f)
	}
	j.offerSteps(f, steps)
	j.noteRejections(f, j.state.Machines...)
}

// addOutage adds the finding, with what is known of the voters.
func (j *judge) addOutage(v recovery.Voters, needsAddresses bool) *Finding {
	p := Outage{Voters: v.Count, Running: len(v.Running), Quorum: v.Quorum, Leader: findLeader(v)}
	for _, m := range j.members {
		onlyWaits := j.Cluster.Known && slices.Contains(v.Running, findMachine(j.state, m))
		if !m.Learner && !onlyWaits {
			p.Down = append(p.Down, j.explain(m))
		}
	}
	if needsAddresses {
		p.Moved = membersOf(v.Scattered())
	}
	code, suspects := "no-leader", j.members
	if p.Running < p.Quorum {
		code = "no-quorum"
		suspects = membersOf(slices.Concat(v.Stopped, v.Blocked))
	}
	if !j.Cluster.Known {
		code = "unreachable"
	}
	f := j.add(Critical, code, wholeCluster, p)
	f.Clues = j.listClues(suspects...)
	f.Progress = j.listProgress(j.members...)
	return f
}

// findLeader returns the member that a quorum names as its leader, and that does so itself; nil if there is none.
func findLeader(v recovery.Voters) *world.Member {
	running := membersOf(v.Running)
	return lists.Find(running, func(m world.Member) bool {
		return m.Leader == m.ID && len(lists.Filter(running, func(r world.Member) bool { return r.Leader == m.ID })) >= v.Quorum
	})
}

// judgeObstacles returns the hosts on which no etcd can serve. Each that answers gets a finding, unless it has one.
func (j *judge) judgeObstacles() (blocked []string) {
	for _, h := range j.Hosts {
		o := j.findObstacle(h)
		if o == nil {
			continue
		}
		blocked = append(blocked, h.Name)
		if h.Answers() && !o.hasOwnFinding() {
			j.addOn(Critical, "member-down", h, HostBlocked{j.explain(world.Member{Host: h.Name})}).adviseFix(o)
		}
	}
	return blocked
}

// adviseOutageWithoutHosts is for a check without an inventory.
func (j *judge) adviseOutageWithoutHosts(f *Finding, v recovery.Voters) {
	switch {
	case !j.Cluster.Known:
		f.advise(CheckEndpoints)
		return
	case v.Suffice():
		j.adviseElection(f, v)
		return
	case slices.ContainsFunc(v.Blocked, func(m *recovery.Machine) bool { return m.Member.Silent }):
		f.advise(PowerOnWithoutInventory)
	default:
		f.advise(StartWithoutInventory)
	}
	if slices.ContainsFunc(j.members, j.hasNeverServed) {
		f.Cure.Members = j.members
	}
}

// adviseResume is for a cluster that a run has stopped, and not started again.
func (j *judge) adviseResume(f *Finding, s recovery.Step, blocked []string) {
	f.Cure = Cure{Kind: ResumeOutage, RunID: j.findHolder(j.Host(s.On[0].Member.Host)).ID}
	for _, h := range j.Hosts {
		f.requireSuspected(h)
	}
	if len(blocked) > 0 && f.Need == "" { // the run may have been told that they are lost
		f.require(NeedHost, blocked...)
	}
}

// adviseElection is for enough voters that run and have no leader.
func (j *judge) adviseElection(f *Finding, v recovery.Voters) {
	var cuts []Cut
	var ends, silent []string
	for _, m := range v.Running {
		h := j.Host(m.Member.Host)
		if others := j.findCutHosts(h); len(others) > 0 {
			cuts = append(cuts, Cut{From: h.Name, To: others})
			ends = lists.AppendNew(ends, others...)
			ends = lists.AppendNew(ends, h.Name)
		}
		if h.IsObserved() && m.Process != recovery.Waiting {
			silent = append(silent, h.Name)
		}
	}
	if len(cuts) > 0 {
		f.Cure = Cure{Kind: ReconnectVoters, Cuts: cuts}
		f.require(NeedNetwork, ends...)
	}
	if slices.ContainsFunc(v.Running, func(m *recovery.Machine) bool { return m.Disconnected }) {
		j.advisePeerFaults(f, j.peerFaults)
		return
	}
	f.Passing = true
	f.Logs = silent
	switch {
	case len(f.Progress) > 0:
		f.advise(AwaitProgress)
	case !j.Cluster.Known:
		f.advise(AwaitAnswers)
	case findLeader(v) != nil:
		f.advise(AwaitReads)
	default:
		f.advise(AwaitLeader)
	}
}

// adviseBlocked is for a cluster that needs a person before anything else, since hosts cannot be read or cannot run etcd.
func (j *judge) adviseBlocked(f *Finding, v recovery.Voters, blocked []string) {
	unread := lists.Filter(blocked, func(host string) bool { return !j.Host(host).Answers() })
	switch {
	case len(unread) > 0:
		f.advise(PowerOnHosts, unread...).require(NeedHost, unread...)
	case len(blocked) > 0:
		f.advise(FixHostsFirst, blocked...)
	case j.ManagedHost().IsObserved():
		f.advise(FixAllUnderManager)
		f.Logs = []string{j.ManagedHost().Name}
	default:
		f.Cure = Cure{Kind: StartAndAddHosts, Members: membersOf(v.Blocked)}
		f.require(NeedHost)
	}
}

// adviseRecovery is for a cluster of which too few members have data for a quorum.
func (j *judge) adviseRecovery(f *Finding, steps []recovery.Step) {
	restore := j.newRemedy(LosesNothing, "restore-v3", "snapshot=/PATH").asPlan()
	switch {
	case j.isManagersJob(jobs.Recover) && !etcdunit.TraitsOf(j.Client.Unit).IsManaged:
		f.advise(RecoverWithManager)
	case len(steps) > 0 && j.CountV2Keys() > 0 && !slices.ContainsFunc(steps, isUndoubted):
		f.advise(ChooseV2OrV3).require(NeedData)
	case len(steps) > 0 && j.state.Rank().IsDiverged():
		f.advise(ChooseSource).require(NeedData)
	case len(steps) > 0:
		f.advise(RecoverFromBestData)
	case j.allHosts(func(h *facts.Host) bool { return h.NoData }):
		f.advise(BootstrapOrRestore).show(j.newRemedy(LosesNothing, "bootstrap").asPlan(), restore)
	default:
		f.advise(RestoreFromElsewhere).show(restore)
	}
	ofBestData := lists.Filter(steps, func(s recovery.Step) bool { return s.Doubt != recovery.Older && s.Doubt != recovery.Rival })
	switch {
	case slices.ContainsFunc(ofBestData, func(s recovery.Step) bool { return s.Refusal.ID == "" }):
	case slices.ContainsFunc(ofBestData, func(s recovery.Step) bool { return s.Refusal.ID == "Q12" }):
		j.adviseProof(f)
	default:
		f.require(NeedData)
	}
}

func isUndoubted(s recovery.Step) bool { return s.Doubt == recovery.Shown }

// adviseProof is for a recovery that has its data, and lacks the proof that the quorum is lost.
func (j *judge) adviseProof(f *Finding) {
	judgement := j.state.JudgeQuorum()
	f.advise(ProveQuorumLost)
	switch judgement.Obstacle {
	case quorum.SplitBrain:
		f.require(NeedData)
	case quorum.LoginRefused:
		f.require(NeedSettings)
	default:
		hosts := lists.Map(judgement.Undecided, func(v world.Voter) string { return v.Host })
		f.require(NeedHost, lists.Without(hosts, "")...)
		f.Passing = j.mayQuorumBecomeClear(hosts)
	}
}

// mayQuorumBecomeClear reports whether the next check may decide about the voters on these hosts. A member still names
// its leader for a moment after the quorum is lost, and an etcd that fails at each start listens for a moment before that.
func (j *judge) mayQuorumBecomeClear(undecided []string) bool {
	namesLeader := func(m world.Member) bool { return m.Leader != "" && slices.Contains(undecided, m.Host) }
	listensBriefly := func(h *facts.Host) bool { return h.Loops && h.ActivityOrState().Answers != "" }
	return slices.ContainsFunc(j.members, namesLeader) || j.anyHost(listensBriefly)
}
