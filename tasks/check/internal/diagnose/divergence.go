package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// Divergence is why the data on a host may have writes that are nowhere else, although the cluster is not behind it.
// Only a person can say whether they count.
type Divergence int

const (
	NotDiverged Divergence = iota
	WALDiverged
	ServesOtherCluster
	DatabaseDiverged
	ServesUnderSameID // as after force-new-cluster, or a manual restore
)

func (j *judge) findDivergence(h *facts.Host) Divergence {
	if j.hasDivergedWAL(h) && !h.Forked {
		return WALDiverged
	}
	o := h.Outline()
	if o == nil {
		return NotDiverged
	}
	revision, _ := j.Progress()
	isActive := h.State == "active"
	hasKeys := o.Revision > 1
	mayHaveOwnWrites := o.Revision > revision || (hasKeys && len(o.Members) == 1)
	switch {
	case !j.isOwnData(h) && isActive && hasKeys:
		return ServesOtherCluster
	case !j.isOwnData(h):
		return NotDiverged
	case h.Forked:
		return DatabaseDiverged
	case isActive && j.memberOn(h.Name) == nil && mayHaveOwnWrites:
		return ServesUnderSameID
	}
	return NotDiverged
}

// hasDivergedWAL reports whether the WAL on a host has committed writes that the cluster lacks. It leaves out a member
// that is ahead of the cluster, which judgeHistory reports and no step starts.
func (j *judge) hasDivergedWAL(h *facts.Host) bool {
	if h.Lineage.Relation != lineage.Diverged {
		return false
	}
	revision, applied := j.Progress()
	o := h.Outline()
	isAhead := o != nil && h.Data.Whole && o.Revision > revision && o.Applied > applied
	return !isAhead
}

// mayBeOverwritten reports whether a start may replace data that only the host has.
func (j *judge) mayBeOverwritten(host string) bool {
	h := j.Host(host)
	return j.HasQuorum() && !j.servesOn(host) && !h.LacksData() && h.Lineage.Relation != lineage.Prefix
}

// mayBeRightCluster reports whether the host has data of another cluster, and neither the inventory nor a backup says
// that the one which serves is meant.
func (j *judge) mayBeRightCluster(h *facts.Host) bool {
	newest := j.findNewestBackup("")
	hasOtherCluster := h.Data != nil && h.Data.Cluster != "" && h.Data.Cluster != j.ID
	isConfirmed := j.PinnedID() != "" || (newest != nil && newest.ClusterID == j.ID)
	return hasOtherCluster && !isConfirmed
}

// runsWithoutOwnQuorum reports whether etcd has the host's database open, with the members of the live cluster. A majority
// of these serves without it, so it cannot be part of a second cluster that accepts writes.
func (j *judge) runsWithoutOwnQuorum(h *facts.Host) bool {
	o := h.Outline()
	if o == nil || !h.Runs() || !h.Data.Locked || !j.isOwnData(h) {
		return false
	}
	voters := lists.Filter(o.Members, func(m memberdata.OutlineMember) bool { return !m.Learner })
	available := lists.Count(voters, func(stored memberdata.OutlineMember) bool {
		m := j.memberWith(stored.ID)
		return m == nil || m.Health != world.Healthy
	})
	return len(voters) > 0 && available < world.Quorum(len(voters))
}
