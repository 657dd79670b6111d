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
	return j.mayHaveWrongData(m) || j.findCopy(m) != ""
}

// mayHaveWrongData reports whether a comparison speaks against the member's data. The comparisons of etcd and of a
// backup are older, so they count only if this check has no result of its own.
func (j *judge) mayHaveWrongData(m world.Member) bool {
	switch {
	case j.lacksMajority():
		return true
	case j.isCompared():
		return j.differs(m)
	}
	stored := j.FindStoredDifference()
	differedInBackup := stored != nil && slices.Contains(stored.Members, m.ID)
	return differedInBackup || slices.Contains(j.Cluster.AlarmsOf(m.ID), world.Corrupt)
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
