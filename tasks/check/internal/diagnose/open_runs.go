package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// An open run has left the cluster between two states, and the inventory still describes the first. So the usual remedy
// for a fault on its hosts may undo what the run intended, as when a host joins again that the run was replacing.

// deferToOpenRuns makes the resume of an open run the remedy for the faults on its hosts. Without a quorum, only
// findHolder names a run.
func (j *judge) deferToOpenRuns() {
	for _, run := range j.Runs {
		canResume := run.Open && j.HasQuorum() && run.ClusterID == j.Cluster.ID && !j.hasLostVotersSince(run)
		faults := lists.Filter(j.Findings, func(f *Finding) bool { return isFaultOf(run, f) })
		if !canResume || len(faults) == 0 {
			continue
		}
		for _, f := range j.Findings {
			if open, isOpen := f.Problem.(RunOpen); isOpen && open.Run.ID == run.ID {
				f.Remedies = j.listWaysOn(run, faults)
			}
			if _, lacksVoter := f.Problem.(TwoVoters); lacksVoter {
				f.Need = ""
				f.awaitRun(run)
			}
		}
		for _, f := range faults {
			f.awaitRun(run)
		}
	}
}

// isFaultOf reports whether a fault is on a host of the run, has no advice about a run yet, and needs no person first.
func isFaultOf(run facts.Run, f *Finding) bool {
	isOnItsHost := f.Host != nil && slices.Contains(run.Hosts, f.Host.Name)
	changesItsHost := slices.ContainsFunc(f.Remedies, func(r Remedy) bool { return slices.Contains(run.Hosts, r.Host) })
	namesRun := slices.ContainsFunc(f.Remedies, func(r Remedy) bool { return r.RunID != "" || r.TakesOver != "" })
	_, lacksMember := f.Problem.(HostWithoutMember) // which the run may have removed, whatever the state of the host
	mayBeItsWork := lacksMember || (f.Need == "" && len(f.Remedies) > 0)
	return f.isFault() && (isOnItsHost || changesItsHost) && mayBeItsWork && !namesRun
}

// listWaysOn returns the resume, and what follows if that is refused or fails, so that the run blocks nothing. A start
// leaves the run open. Any other remedy has to wait for the abort.
func (j *judge) listWaysOn(run facts.Run, faults []*Finding) []Remedy {
	var starts []Remedy
	for _, f := range faults {
		if len(f.Remedies) > 0 && f.Remedies[0].Playbook == "start-member" {
			starts = append(starts, f.Remedies[0])
		}
	}
	return slices.Insert(j.continueRun(run), 1, starts...)
}

func (f *Finding) awaitRun(run facts.Run) { f.await(Cure{Kind: AwaitRun, RunID: run.ID}) }

// await replaces a finding's advice by a cure whose command another finding has.
func (f *Finding) await(c Cure) {
	f.Cure = c
	f.Remedies, f.Shown, f.Doubts = nil, nil, nil
}
