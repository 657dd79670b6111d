package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// The other rules decide with what was read. This file makes each decision that gives up data name the rest.

func (r Remedy) makesCluster() bool {
	return jobs.Describe(r.Playbook).GivesUp == jobs.Cluster || r.Source != nil || r.Cost == MovesOrRecovers
}

func (r Remedy) givesUpData() bool {
	setsDataAside := jobs.Describe(r.Playbook).GivesUp != jobs.Nothing
	return r.RunID == "" && (setsDataAside || r.makesCluster())
}

// ListHiddenData returns the readings that would have shown what the data on the remedy's host is worth.
func (r Remedy) ListHiddenData() []facts.NotRead {
	return lists.Filter(r.NotRead, func(n facts.NotRead) bool { return n.HidesDataOf(r.Host) })
}

// noteNotRead gives a finding and its remedies the readings that might have led to other advice.
func (j *judge) noteNotRead(f *Finding) {
	all := j.ListNotRead()
	if f.Cure.Kind == RestoreFromElsewhere || f.Cure.Kind == BootstrapOrRestore {
		f.NotRead = all
	}
	for i := range f.Remedies {
		r := &f.Remedies[i]
		switch {
		case !r.givesUpData():
		case r.makesCluster():
			r.NotRead = all
		default: // the live cluster keeps its v2 keys
			r.NotRead = lists.Filter(all, func(n facts.NotRead) bool { return n.Subject != facts.V2Keys })
			f.holdBackIfTimedOut(r)
		}
	}
}

// holdBackIfTimedOut leaves the change of a member to a person, if more time might show writes that only its host has.
// Unlike a recovery, such a change has no typed confirmation.
func (f *Finding) holdBackIfTimedOut(r *Remedy) {
	if r.Manual || !slices.ContainsFunc(r.ListHiddenData(), facts.NotRead.HasTimedOut) {
		return
	}
	*r = r.leaveToPerson().only(IfNoUniqueWrites)
	if f.Need == "" && !slices.ContainsFunc(f.Remedies, Remedy.isAutomatic) {
		f.advise(ReadAgain, r.Host).require(NeedHost, r.Host)
	}
}

func (r Remedy) isAutomatic() bool { return !r.Manual && !r.Waits }

// listFaults returns the faults that do not end by themselves, and their remedies that need no person.
func (d *Diagnosis) listFaults() (faults []*Finding, automatic []Remedy) {
	faults = lists.Filter(d.Findings, func(f *Finding) bool { return f.isFault() && len(f.Progress) == 0 })
	remedies := lists.FlatMap(faults, func(f *Finding) []Remedy { return f.Remedies })
	return faults, lists.Filter(remedies, Remedy.isAutomatic)
}

// IsComparisonWorthFinishing reports whether a repair should wait for an unfinished comparison of the members. A step
// that gives up no data, such as freeing space, comes first.
func (d *Diagnosis) IsComparisonWorthFinishing() bool {
	if d.Data == nil || d.Data.Unfinished == "" {
		return false
	}
	_, automatic := d.listFaults()
	return len(automatic) == 0 || slices.ContainsFunc(automatic, Remedy.givesUpData)
}

// NeedsComparison is IsComparisonWorthFinishing for a comparison that was left out. The replacement of a member that is
// down is urgent, and compares the others itself.
func (d *Diagnosis) NeedsComparison() bool {
	_, automatic := d.listFaults()
	dependsOnIt := func(r Remedy) bool {
		replacesFailed := r.Playbook == "replace-member" && !slices.Contains(r.Vars, "even_if_healthy=true")
		return r.givesUpData() && !replacesFailed
	}
	return d.LeftOut.Hashes && d.Data == nil && (len(automatic) == 0 || slices.ContainsFunc(automatic, dependsOnIt))
}

// ListWorthRepeating returns the readings that have run out of time, and on which the repair of a fault depends. A
// silent host or backup destination does not delay a repair that gives up no data.
func (d *Diagnosis) ListWorthRepeating() []facts.NotRead {
	faults, automatic := d.listFaults()
	timedOut := lists.Filter(d.ListNotRead(), facts.NotRead.HasTimedOut)
	switch {
	case len(faults) == 0:
		return nil
	case len(automatic) == 0, slices.ContainsFunc(automatic, Remedy.givesUpData):
		return timedOut
	}
	// A start may overwrite the data of a member, or what a salvage would need.
	return lists.Filter(timedOut, func(n facts.NotRead) bool { return n.HidesDataOf(n.Of) })
}
