package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// chooseSnapshotHost returns the host whose data a rebuild gives to all members, or "" if any member will do.
// If only suspected members serve, isKnown is false, and a person has to choose.
func (j *judge) chooseSnapshotHost() (host string, isKnown bool) {
	if !slices.ContainsFunc(j.members, j.isUnfitForSnapshot) {
		return "", true
	}
	for _, m := range j.Cluster.Complete() {
		if j.Host(m.Host).IsObserved() && !j.isUnfitForSnapshot(m) {
			return m.Host, true
		}
	}
	return "", false
}

func (j *judge) isUnfitForSnapshot(m world.Member) bool {
	return j.isDamaged(m) || j.mayHaveWrongData(m) || j.findCopy(m) != ""
}

// mayHaveWrongData reports whether a comparison of this check, of a backup or of etcd speaks against the member's data.
// A later comparison does not clear a member, because its hash may have been missing or equal to no other hash.
func (j *judge) mayHaveWrongData(m world.Member) bool {
	stored := j.FindStoredDifference()
	differedInBackup := stored != nil && slices.Contains(stored.Members, m.ID)
	hasAlarm := slices.ContainsFunc(j.Cluster.Alarms, func(a world.Alarm) bool {
		return a.Kind == world.Corrupt && (a.Member == m.ID || a.Member == "") // without a majority, etcd names no member
	})
	return j.lacksMajority() || j.differs(m) || differedInBackup || hasAlarm
}

// offerEachSource lets a person choose the member whose data a restore gives to all members.
func (j *judge) offerEachSource(f *Finding, restore Remedy) {
	f.require(NeedData)
	for _, h := range j.Hosts {
		m := j.ServingOn(h.Name)
		isCompleteVoter := m != nil && !m.Learner && m.Lacks == 0
		if isCompleteVoter && !j.isDamaged(*m) {
			f.offer(restore.withSnapshotOn(h.Name))
		}
	}
}

// withSnapshotOn returns the restore from the member on a host, for a person who knows that its data is right.
func (r Remedy) withSnapshotOn(host string) Remedy {
	r.Vars = slices.Concat([]string{"snapshot_on=" + host}, r.Vars)
	r.Host = host
	return r.only(IfVoterHasRightData).leaveToPerson()
}

// findCopy returns another host that runs on a copy of the member's data; "" if there is none. The member then exits
// whenever the leader counts on entries that only the copy has stored.
func (j *judge) findCopy(m world.Member) string {
	copies := j.hostsThat(func(h *facts.Host) bool {
		hasItsData := h.Data != nil && h.Data.Cluster == j.ID && h.Data.Member == m.ID
		return h.Name != m.Host && h.Runs() && hasItsData
	})
	if len(copies) == 0 {
		return ""
	}
	return copies[0]
}
