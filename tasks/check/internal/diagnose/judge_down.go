package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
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
	down := j.explain(m)
	endsTolerance := j.levelDown(m) == Critical
	code, p := "member-down", Problem(MemberDown{down, endsTolerance})
	switch {
	case m.Foreign != "" && !j.isReinstalled(down.Host):
		code, p = "member-in-other-cluster", MemberInOtherCluster{m.Foreign}
	case down.NeverServed:
		code, p = "member-not-started", MemberNotStarted{endsTolerance, down.CannotJoin}
	}
	if j.mayBeInQuorum(m) {
		f := j.add(Warning, code, j.LabelOf(m), MemberHidden{Down: down, CopyOn: j.findCopy(m)})
		f.Passing = true
		return
	}
	f := j.add(j.levelDown(m), code, j.LabelOf(m), p)
	if f.Progress = j.listProgress(m); len(f.Progress) > 0 {
		f.Host = down.Host
		f.advise(AwaitProgress)
		return
	}
	f.Clues = j.listClues(m)
	if down.Host.IsObserved() {
		j.adviseOn(f, findMachine(j.state, m))
	} else {
		j.adviseWithoutHost(f, findMachine(j.state, m))
	}
}

// adviseOn gives a finding the steps for a host in a cluster with a quorum. The cure is the first of them if
// repair could take it, and else what a person has to do.
func (j *judge) adviseOn(f *Finding, m *recovery.Machine) {
	h := j.Host(m.Member.Host)
	f.Host = h
	steps := j.steps.ForHost(m)
	obstacle := j.findObstacle(h)
	switch {
	case h.Manager != "":
		f.advise(FixUnderManager)
		f.Logs = []string{h.Name}
	case obstacle != nil && m.Role != recovery.Superseded:
		f.adviseFix(obstacle)
	case len(steps.Select(m, recovery.Stop)) > 0:
		f.Divergence = j.findDivergence(h)
		f.advise(StopToReadData)
	case m.Diverged && m.Host != recovery.Held:
		f.Divergence = j.findDivergence(h)
		f.advise(ChooseData).require(NeedData, h.Name)
		cannotServeAlone := h.Outline() != nil && len(h.Outline().Members) > 1
		if h.Runs() && h.Forked && cannotServeAlone {
			f.advise(ChooseDataAndStop)
		}
	case m.RestartedInVain && isOnlyManualReplacement(steps):
		f.Cure = Cure{Kind: ReadLogAfterRestart, RunID: h.RestartedInVain}
		f.Logs = []string{h.Name}
		f.Passing = true
	case len(steps) > 0:
		j.adviseStep(f, steps[0], h)
	case j.state.IsAhead(m):
		f.advise(KeepNewerData)
	case m.Address != recovery.Same:
		f.advise(CorrectAddress).requireSuspected(h)
	case j.isDisconnected(m.Member): // a restart does not help, and may end its answers
		f.advise(ReconnectMember)
	default:
		f.advise(ReconnectHost, j.findCutHosts(h)...).require(NeedNetwork, h.Name)
		j.advisePeerFaults(f, j.listFaultsOf(h.Name))
	}
	j.offerSteps(f, steps)
	j.noteRejections(f, m)
}

// isOnlyManualReplacement reports whether nothing is left but a replacement for which there is no proof.
func isOnlyManualReplacement(steps []recovery.Step) bool {
	return len(steps) > 0 && steps[0].Action == recovery.Replace && steps[0].Doubt == recovery.Unproven
}

// adviseStep makes a step the cure of a finding.
func (j *judge) adviseStep(f *Finding, s recovery.Step, h *facts.Host) {
	switch s.Action {
	case recovery.Resume:
		f.Cure = Cure{Kind: ResumeStop, RunID: j.findHolder(h).ID}
		if j.hasLostVotersSince(*j.findHolder(h)) {
			f.advise(AbortOutdatedRun)
		}
	case recovery.Start:
		f.advise(chooseStart(h)).requireSuspected(h)
		j.adviseBlamed(f, h.Name)
	case recovery.Restart: // as after each restart
		f.advise(AwaitMember)
		f.Logs = []string{h.Name}
		f.Passing = true
		if h.IsStarting() {
			f.Level = Warning
		}
	case recovery.Retire:
		f.advise(RetireHost)
	case recovery.Replace:
		f.advise(ReplaceMember)
		if s.On[0].Member.Foreign != "" && !j.isReinstalled(h) {
			f.advise(ReplaceIfClusterIsRight)
		}
	case recovery.RemoveToRejoin:
		f.advise(RemoveThenJoin)
	case recovery.Join:
		f.advise(JoinHost).requireSuspected(h)
		if s.Doubt == recovery.Unproven && f.Need == "" {
			f.require(NeedData, h.Name)
		}
	case recovery.Rebuild:
		f.advise(RebuildForDuplicate)
	}
}

func chooseStart(h *facts.Host) CureKind {
	switch {
	case h.Masked != "":
		return StartMasked
	case h.Frozen:
		return RestartFrozen
	case h.Failure != "" && h.Unowned == "": // the playbook corrects the owner itself
		return StartAfterError
	}
	return StartMember
}

// adviseWithoutHost is for a member whose host was not read, since the inventory has none or there is no inventory.
func (j *judge) adviseWithoutHost(f *Finding, machine *recovery.Machine) {
	m := machine.Member
	joins := machine.NeverServed || m.Learner
	switch {
	case !j.HasInventory() && joins:
		f.Cure = Cure{Kind: AwaitOrRemove, Members: []world.Member{m}}
	case !j.HasInventory() && m.Foreign != "":
		f.advise(ReplaceIfClusterIsRight)
		j.offerSteps(f, j.steps.Select(machine, recovery.Replace))
	case !j.HasInventory():
		f.advise(StartAndWriteInventory)
	case joins:
		f.advise(RemoveUnlessJoining)
	case j.findSuccessor(m) != "":
		f.advise(RemoveForNewAddress)
	case m.Host != "" && j.isMistaken:
		f.advise(CorrectUnitFirst).require(NeedSettings)
	case m.Host != "": // a host of the inventory that is not among its members
		f.advise(ListHostAsMember).require(NeedSettings)
	default:
		f.advise(StartAndAddHost).require(NeedHost)
	}
	j.offerSteps(f, j.steps.Select(machine, recovery.Remove))
}
