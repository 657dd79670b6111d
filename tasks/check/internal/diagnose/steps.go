package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
)

// Package recovery chooses the steps. This file gives each its playbook and variables.

// offerSteps gives the finding their remedies. It is the only way to one that cannot be undone, and is not Manual.
func (j *judge) offerSteps(f *Finding, steps []recovery.Step) {
	for _, s := range steps {
		if s.Action == recovery.Resume {
			j.noteChoice(f, s)
			remedies := j.continueRun(*j.findHolder(j.Host(s.On[0].Member.Host)))
			if s.Doubt != recovery.Shown {
				remedies = lists.Map(remedies, Remedy.leaveToPerson)
			}
			f.offer(remedies...)
			return
		}
		if s.Doubt == recovery.Unproven && f.Cure.blamesSettings() { // the failed start does not speak against the data
			continue
		}
		r := j.remedyFor(s)
		if r.Playbook == "" {
			continue
		}
		r.Condition = findCondition(s)
		r.Manual = s.Doubt != recovery.Shown || j.choosesBetweenDiverged(s)
		if r.Source != nil && r.Source.LacksRevisions { // it is no better than a partial salvage
			r.Manual = true
			f.require(cmp.Or(f.Need, NeedData), f.Hosts...)
		}
		r.Waits = s.Refusal.ID != ""
		r.Refusal = s.Refusal
		r.IsLossUncounted = !s.Loss.IsCounted
		if s.Loss.IsCounted {
			r.LostRevisions = s.Loss.Revisions()
		}
		r.LossDoubts, r.LostChanges = s.Loss.Doubts, s.Loss.Changes
		emptied := j.hostsThat(lacksWAL)
		if s.Action.MakesCluster() && len(f.Remedies) == 0 && len(emptied) > 1 {
			r.Emptied = emptied
		}
		if _, isKnown := j.chooseSnapshotHost(); s.Action == recovery.Rebuild && !isKnown {
			s.DoubtReason = "each member that serves may have wrong data"
			j.offerEachSource(f, r)
		} else {
			f.offer(r)
		}
		j.noteChoice(f, s)
		if s.Doubt == recovery.Elsewhere {
			j.noteDoubts(f, s)
		}
	}
}

// findCondition returns what a person has to know before taking the step.
func findCondition(s recovery.Step) Condition {
	switch s.Doubt {
	case recovery.OtherHistory:
		if !s.Action.MakesCluster() {
			return IfClusterHasRightData
		}
		if s.On[0].Diverged {
			return IfHostHasRightData
		}
		return IfWritesAreUnneeded
	case recovery.IsLost:
		if s.Action.MakesCluster() {
			return IfHostsAreLost
		}
		return IfMachineIsLost
	case recovery.HostFirst:
		return IfHostsAreFixed
	case recovery.Unproven:
		if s.Action.MakesCluster() {
			return IfDataIsCauseOfOutage
		}
		if s.Action == recovery.Join {
			return IfNoUniqueWrites
		}
		return IfDataIsCause
	case recovery.Elsewhere:
		return IfIntended
	case recovery.Older:
		return IfNewerDataIsUnusable
	case recovery.Rival:
		return IfRivalHasWrongData
	case recovery.Uncompared:
		return IfSourceHasNeededWrites
	case recovery.DropsV2:
		return IfV2KeysAreUnneeded
	case recovery.DropsV3:
		return IfV2KeysMatterMore
	case recovery.Mistyped:
		return IfInventoryIsRight
	case recovery.ServesOthers:
		return IfNoOtherClients
	}
	return Unconditional
}

// remedyFor returns a Remedy without a playbook if none can take the step.
func (j *judge) remedyFor(s recovery.Step) (r Remedy) {
	m := cmp.Or(s.Survivor, s.On[0])
	host := j.hostOf(m.Member)
	switch s.Action {
	case recovery.Start, recovery.Restart:
		r = j.startMembers(hostsOn(s.On)...)
	case recovery.Stop:
		r = j.newRemedy(StopsMember, "stop-member", "hosts="+host)
	case recovery.Readdress:
		r = j.changeAddresses(hostsOn(s.On), s.Survivor)
	case recovery.MoveLeader:
		if host != "" {
			r = j.newRemedy(LosesNothing, "move-leader", "to="+host)
		}
	case recovery.Promote:
		r = j.newRemedy(LosesNothing, "promote-member", "member="+host)
	case recovery.Retire:
		r = j.newRemedy(StopsStray, "stop-stray", "hosts="+host)
	case recovery.Remove:
		r = j.remedyForRemove(s, host)
	case recovery.RemoveToRejoin:
		r = j.removeMember(RemovesUntilJoin, m.Member, "rejoin=true")
		if j.Reinstalled[host] != nil { // which has nothing to stop or to set aside
			r.Vars = slices.Replace(r.Vars, 0, 1, "member="+host, "lost=true")
		}
		r.Rejoins = []string{host}
	case recovery.Replace:
		r = j.remedyForReplace(s, host)
	case recovery.Join:
		r = j.remedyForJoin(s, host)
	default:
		r = j.remedyForNewCluster(s)
		r.Lost = j.listGivenUp()
		r.JoinLater = j.listLaterJoins(s)
	}
	r.Host = host
	r.Revision = m.Copy.Revision
	return r
}

func (j *judge) remedyForRemove(s recovery.Step, host string) Remedy {
	m := s.On[0]
	switch {
	case m.MayBeLost():
		return j.newRemedy(RemovesLostMember, "remove-member", "member="+host, "lost=true", "allow_no_tolerance=true")
	case s.Doubt == recovery.IsLost:
		return j.removeMember(RemovesLostMember, m.Member)
	}
	return j.removeMember(RemovesMember, m.Member)
}

func (j *judge) remedyForReplace(s recovery.Step, host string) Remedy {
	if s.Doubt != recovery.IsLost {
		return j.replaceMember(j.findCostOfNewMember(s), s.On[0].Member)
	}
	spare, _ := j.findSpare()
	return j.newRemedy(ReplacesLostMember, "replace-member", "failed="+host, "replacement="+spare)
}

func (j *judge) remedyForJoin(s recovery.Step, host string) Remedy {
	spare, hasSpare := j.findSpare()
	switch {
	case s.Doubt == recovery.IsLost && hasSpare:
		return j.newRemedy(ReplacesLostHost, "scale", "new="+spare)
	case s.Doubt == recovery.IsLost:
		return Remedy{}
	case j.Host(host).NoData && !j.hasPackageData(host):
		return j.newRemedy(j.findCostOfNewMember(s), "join-member", "new="+host)
	}
	return j.newRemedy(j.findCostOfNewMember(s), "join-member", "new="+host, "set_old_data_aside=true")
}

// findCostOfNewMember says what the data is worth that the step sets aside.
func (j *judge) findCostOfNewMember(s recovery.Step) Cost {
	m := s.On[0]
	switch {
	case j.Reinstalled[m.Member.Host] != nil && s.Doubt != recovery.Elsewhere:
		return SetsCopyAside
	case m.Member.Foreign != "", world.IsOtherCluster(m.Stored.Cluster, j.ID), j.differs(m.Member): // revisions do not compare these
		return SetsUniqueDataAside
	case s.Doubt == recovery.Elsewhere:
		return SetsUninspectedDataAside
	}
	return SetsCopyAside
}

// startMembers returns the remedy that starts these hosts, or restarts those on which etcd runs.
func (j *judge) startMembers(names ...string) Remedy {
	hosts := lists.Map(names, j.Host)
	vars := []string{"hosts=" + listHosts(names)}
	if slices.ContainsFunc(hosts, func(h *facts.Host) bool { return h.Runs() && !j.servesOn(h.Name) }) {
		vars = append(vars, "restart=true")
	}
	if slices.ContainsFunc(hosts, func(h *facts.Host) bool { return h.Unowned != "" }) {
		vars = append(vars, "own_data=true")
	}
	if i := slices.IndexFunc(hosts, j.isMaskLeft); i >= 0 {
		vars = append(vars, "left_by="+hosts[i].HeldBy)
	}
	r := j.newRemedy(StartsMembers, "start-member", vars...)
	r.AtRisk = lists.Filter(names, j.mayBeOverwritten)
	r.Manual = slices.ContainsFunc(hosts, j.hasDivergedWAL)
	return r
}

// changeAddresses returns the remedy for members that have moved. Without a quorum, it may end in a recovery.
// survivor may be nil.
func (j *judge) changeAddresses(hosts []string, survivor *recovery.Machine) Remedy {
	var choices []string
	recoveries := j.steps.Select(survivor, recovery.Recover)
	if !j.HasQuorum() && len(recoveries) == 1 {
		choices = j.listChoicesOfData(recoveries[0])
	}
	r := j.newRemedy(MovesMembers, "change-address", append([]string{"hosts=" + listHosts(hosts)}, choices...)...)
	r.AtRisk = lists.Filter(hosts, j.mayBeOverwritten)
	if len(choices) > 0 {
		r.Cost = MovesOrRecovers
	}
	return r
}

// replaceMember returns the remedy that replaces the member, or removes it if the inventory has no host for it.
func (j *judge) replaceMember(cost Cost, m world.Member) Remedy {
	if j.mayHaveOwnWrites(m) {
		cost = LosesOwnWrites
	}
	host := j.hostOf(m)
	switch {
	case host == "":
		return j.removeMember(RemovesMember, m)
	case m.Health == world.Healthy || m.Refused || m.Hidden:
		return j.newRemedy(cost, "replace-member", "failed="+host, "even_if_healthy=true")
	}
	return j.newRemedy(cost, "replace-member", "failed="+host)
}

// removeMember returns the remedy that takes a member without a vote, or one that is down, off the member list.
func (j *judge) removeMember(cost Cost, m world.Member, more ...string) Remedy {
	if j.mayHaveOwnWrites(m) {
		cost = LosesOwnWrites
	}
	vars := append([]string{"id=" + m.ID}, more...)
	if b := j.Cluster.Budget(); b.Healthy <= world.Quorum(b.Voters-1) {
		vars = append(vars, "allow_no_tolerance=true")
	}
	return j.newRemedy(cost, "remove-member", vars...)
}
