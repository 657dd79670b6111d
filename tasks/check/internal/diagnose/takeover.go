package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// A facts.LeftRun has no run journal here, so only the state of the hosts says how far it has come. Most of these states
// have an ordinary remedy, which then takes the run over. This file and takeover_outage.go have the exceptions.

type (
	// RunLeft is an unfinished run of another machine.
	RunLeft struct{ Run facts.LeftRun }
	// ChangeLeft is a host on which such a run has replaced settings or the binary, and still keeps the old ones.
	ChangeLeft struct {
		Run  facts.LeftRun
		Left facts.Leftovers
	}
)

// intentOf returns what a left run was going to do.
func (j *judge) intentOf(run *facts.LeftRun) facts.Intent { return j.FindRun(run.ID).Intent }

// isMaskLeft reports whether only a note shows that the run which has masked the host no longer works on it.
func (j *judge) isMaskLeft(h *facts.Host) bool {
	return j.FindLeftRun(h.HeldBy) != nil || slices.Contains(j.EndedElsewhere, h.HeldBy)
}

// isLeftOut reports whether a left run was told to build its new cluster without the host.
func (j *judge) isLeftOut(h *facts.Host) bool {
	run := j.FindLeftRun(h.HeldBy)
	return run != nil && len(run.NewMembers) > 0 && !slices.Contains(run.NewMembers, h.Name)
}

// settleFiles returns the remedy that deals with the files of a left run on a host, and starts a member that is down.
func (j *judge) settleFiles(cost Cost, h *facts.Host, run *facts.LeftRun, how string) Remedy {
	r := j.newRemedy(cost, "start-member", "hosts="+h.Name, "left_by="+run.ID, "left_files="+how)
	r.takeOver(run)
	return r
}

func (r *Remedy) takeOver(run *facts.LeftRun) {
	if !run.IsTakenOver {
		r.TakesOver = run.ID
	}
}

// mayBeStoppedOnPurpose reports whether a left run may have meant etcd on the host to stay down.
func (j *judge) mayBeStoppedOnPurpose(h *facts.Host) bool {
	if j.isMaskLeft(h) {
		run := j.FindRun(h.HeldBy)
		return !run.Intent.WouldUnmask(h.Name) && !run.Rejoins
	}
	return h.IsIdle() && slices.ContainsFunc(j.LeftRuns, func(run facts.LeftRun) bool {
		return !run.IsTakenOver && slices.Contains(j.intentOf(&run).Stops, h.Name)
	})
}

// judgeLeftRuns comes after the findings that these runs may explain.
func (j *judge) judgeLeftRuns() {
	for _, h := range j.Hosts {
		j.judgeLeftovers(h)
	}
	level := Note
	if j.isBroken() {
		level = Warning
	}
	for _, f := range j.Findings {
		j.offerEndOfForce(f)
		j.respectStop(f)
		if f.isFault() {
			j.markTakeovers(f)
		}
	}
	for _, run := range j.LeftRuns {
		if !run.IsTakenOver {
			j.add(level, "run-elsewhere", wholeCluster, RunLeft{run})
		}
	}
}

// judgeLeftovers keeps the files with which the member is seen to serve, and otherwise goes back to the old ones.
func (j *judge) judgeLeftovers(h *facts.Host) {
	run := j.FindLeftRun(h.Leftovers.Run)
	if run == nil || j.memberOn(h.Name) == nil {
		return
	}
	keep := j.settleFiles(KeepsNewFiles, h, run, "keep")
	revert := j.settleFiles(RevertsFiles, h, run, "revert")
	serves := j.servesOn(h.Name)
	usesNewFiles := serves && h.Next != nil && len(h.Next.Settings)+len(h.Next.Files) == 0 && !h.Next.Program
	intent := j.intentOf(run)
	isTemporary := len(h.Leftovers.Settings) > 0 && len(lists.Without(h.Leftovers.Settings, intent.Temporary...)) == 0
	mayRevert := intent.ChangesOnlyFiles
	isKnownToDiffer := serves && h.Next != nil
	isStopped := !serves && !h.Runs()
	hasDiverged := j.hasDivergedWAL(h) || j.findDivergence(h) != NotDiverged
	mayStart := isStopped && j.HasQuorum() && !hasDiverged

	f := j.addOn(Warning, "change-left", h, ChangeLeft{*run, h.Leftovers})
	switch {
	case usesNewFiles && !isTemporary:
		f.offer(keep)
	case mayRevert && (isKnownToDiffer || mayStart):
		f.offer(revert, keep.leaveToPerson())
	default:
		f.offer(keep.leaveToPerson(), revert.leaveToPerson())
	}
}

// respectStop leaves it to a person to bring back a member that a left run may have stopped for good.
func (j *judge) respectStop(f *Finding) {
	if f.Host == nil || f.Code != "member-down" || !j.HasQuorum() || !j.mayBeStoppedOnPurpose(f.Host) {
		return
	}
	m := j.memberOn(f.Host.Name)
	if m == nil || f.Need != "" {
		return
	}
	f.Remedies = lists.Map(f.Remedies, Remedy.leaveToPerson)
	remove := j.removeMember(RemovesMember, *m)
	f.advise(StartOrRemove).show(f.Remedies[:min(1, len(f.Remedies))]...).show(remove).offer(remove)
}

// markTakeovers makes the runs that cure a fault take over the left run that may have caused the fault.
func (j *judge) markTakeovers(f *Finding) {
	run := j.findLeftCause(f)
	if run == nil {
		return
	}
	for _, remedies := range [][]Remedy{f.Remedies, f.Shown} {
		for i, r := range remedies {
			if r.Verb == "run" && r.TakesOver == "" {
				remedies[i].takeOver(run)
			}
		}
	}
}

// findLeftCause returns the left run that has worked where the fault is; nil if there is none.
func (j *judge) findLeftCause(f *Finding) *facts.LeftRun {
	hosts := j.listHostsAtFault(f)
	for _, host := range hosts {
		if run := j.FindLeftRun(j.Host(host).HeldBy); run != nil {
			return run
		}
	}
	return lists.Find(j.LeftRuns, func(run facts.LeftRun) bool {
		isConcerned := func(host string) bool { return slices.Contains(run.Hosts, host) }
		return !run.IsTakenOver && slices.ContainsFunc(hosts, isConcerned)
	})
}

func (j *judge) listHostsAtFault(f *Finding) []string {
	if f.Host != nil {
		return []string{f.Host.Name}
	}
	if !j.HasQuorum() {
		return facts.SpecNames(j.InventoryHosts)
	}
	ofRemedies := lists.Map(f.Remedies, func(r Remedy) string { return r.Host })
	return slices.Concat([]string{f.About}, f.Names, f.Hosts, ofRemedies)
}
