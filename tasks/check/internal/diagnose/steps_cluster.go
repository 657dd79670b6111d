package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// remedyForNewCluster is remedyFor for the actions that replace the whole cluster.
func (j *judge) remedyForNewCluster(s recovery.Step) Remedy {
	vars := j.nameAbsent(j.listLaterJoins(s))
	source := s.On[0].Source
	switch {
	case s.Action == recovery.Force:
		return j.forceNewCluster(s.On[0], vars)
	case s.Action == recovery.Rebuild:
		if host, _ := j.chooseSnapshotHost(); host != "" {
			return j.restorePresent("snapshot_on=" + host)
		}
		return j.restorePresent()
	case j.HasQuorum() && s.Action == recovery.Restore:
		source.Latest = "" // a timer may back up the live cluster at any moment
		return j.newRestore(LosesWritesSinceRollback, source, append(vars, "even_if_healthy=true")...)
	case j.HasQuorum():
		h := j.Host(s.On[0].Member.Host)
		vars = append(vars, "snapshot="+rawformat.DefaultDirs(h.DataDir).Database(), "snapshot_on="+h.Name, "snapshot_from_data_dir=true", "even_if_healthy=true")
		return j.newRecovery(LosesWritesSinceRollback, "restore-v3", vars...)
	}
	vars = append(vars, j.listChoicesOfData(s)...)
	if s.Action == recovery.Restore {
		return j.newRestore(LosesWritesSinceBackup, source, vars...)
	}
	r := j.newRecovery(LosesWritesBeyondDatabase, "recover-quorum-v3", vars...)
	if r.KeepsWAL = s.Survivor.Left.CanReplay(); r.KeepsWAL {
		r.LostV2Keys = 0
	}
	return r
}

// listChoicesOfData returns the variables that a new cluster needs in place of one without a quorum, if the hosts have
// data of several clusters or histories.
func (j *judge) listChoicesOfData(s recovery.Step) (vars []string) {
	foreign := lists.Filter(j.Hosts, j.hasForeignDatabase)
	if j.runsOtherCluster() {
		vars = append(vars, "even_if_other=true")
	}
	hasRival := len(j.steps.Select(nil, recovery.Recover)) > 1
	if s.Action == recovery.Recover && (len(foreign) > 0 || hasRival) {
		vars = append(vars, "survivor="+s.Survivor.Member.Host)
	}
	if s.Action == recovery.Recover && hasRival && j.state.IsBehind(s.On[0]) {
		vars = append(vars, "even_if_behind=true")
	}
	return vars
}

// nameAbsent returns the variables that leave the lost hosts, the voters without a host, and joinLater out of a new cluster.
func (j *judge) nameAbsent(joinLater []string) (vars []string) {
	if lost := append(j.listLost(), joinLater...); len(lost) > 0 {
		vars = append(vars, "lost="+listHosts(lost))
	}
	if omitted := j.listOmittedVoters(); len(omitted) > 0 {
		vars = append(vars, "lost_members="+listHosts(omitted))
	}
	return vars
}

// listGivenUp returns the hosts and voters of nameAbsent that must never come back.
func (j *judge) listGivenUp() []string { return append(j.listLost(), j.listOmittedVoters()...) }

// listLost returns the hosts that a new cluster would have to do without.
func (j *judge) listLost() []string {
	return hostsOn(lists.Filter(j.state.Machines, (*recovery.Machine).MayBeLost))
}

// listOmittedVoters returns the names of the voters that a new cluster would have to do without, and that have no host.
func (j *judge) listOmittedVoters() []string {
	omitted := lists.Filter(j.state.Machines, (*recovery.Machine).IsOmittedVoter)
	return lists.Union(lists.Map(membersOf(omitted), world.Member.Label))
}

// listLaterJoins returns the reinstalled hosts that a recovery from a member's data leaves out. The cluster then serves
// again before anything has to be installed.
func (j *judge) listLaterJoins(s recovery.Step) []string {
	usesSurvivor := s.Action == recovery.Recover || s.Action == recovery.Force
	if !usesSurvivor || j.HasQuorum() {
		return nil
	}
	return j.hostsThat(j.isReinstalled)
}

// restorePresent returns the remedy that makes a new cluster of a snapshot of the one that serves.
func (j *judge) restorePresent(vars ...string) Remedy {
	vars = slices.Concat(j.nameAbsent(nil), vars, []string{"even_if_healthy=true"})
	r := j.newRecovery(LosesWritesSinceSnapshot, "restore-v3", vars...)
	r.Lost = j.listGivenUp()
	return r
}

// newRestore is newRemedy for the restore of a source. See newRecovery.
func (j *judge) newRestore(cost Cost, s *sources.Source, vars ...string) Remedy {
	vars = append(j.Sources.Spell(*s), vars...)
	if s.HasAlarm {
		vars = append(vars, "even_if_alarm=true")
	}
	r := j.newRemedy(cost, s.Playbook, vars...)
	r.Source = s
	r.LostV2Keys = j.CountV2Keys()
	return r
}

// newRecovery is newRemedy for a playbook that makes a new cluster of present data. An alarm in that data
// is left to a later step, which needs the new ID in the inventory, and so a run that has succeeded.
func (j *judge) newRecovery(cost Cost, playbook string, vars ...string) Remedy {
	hasStoredAlarm := j.anyHost(func(h *facts.Host) bool { return h.Outline() != nil && h.Outline().HasAlarm })
	if len(j.Cluster.Alarms) > 0 || hasStoredAlarm {
		vars = append(vars, "even_if_alarm=true")
	}
	r := j.newRemedy(cost, playbook, vars...)
	r.LostV2Keys = j.CountV2Keys()
	return r
}
