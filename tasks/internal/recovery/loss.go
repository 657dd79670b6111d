package recovery

import (
	"github.com/etcdplay/etcdplay/engine/world"
)

// uncounted is a Step.Loss that cannot be counted.
const uncounted = -1

// countLoss returns the Loss of a step.
func (v view) countLoss(a Action, m *Machine) int64 {
	switch {
	case a.canBeUndone():
		return 0
	case a.MakesCluster():
		return v.countLossOfNewCluster(m)
	case m.Diverged:
		return uncounted
	case m.Data == NotRead && !m.hasMember():
		return uncounted
	}
	return 0 // a live cluster has all writes of a member that is neither ahead nor diverged
}

func (v view) countLossOfNewCluster(source *Machine) int64 {
	if v.serves || source.Copy.Revision == 0 || v.has(hasLostWrites) {
		return uncounted
	}
	highest := world.FindReach(v.listDatabases()).Highest
	for _, m := range v.Machines {
		if m.Role == Backup && highest > 0 {
			highest = max(highest, m.Copy.Revision)
		}
	}
	return world.LostRevisions(highest, source.Copy.Revision)
}

func hasLostWrites(m *Machine) bool { return m.HasLostWrites }

// isBackupNewer reports whether a cluster without a quorum loses less with its backup than with its best database.
func (v view) isBackupNewer() bool {
	if v.survivor == nil {
		return false
	}
	return v.has(hasLostWrites) || v.has(func(m *Machine) bool {
		if m.Role != Backup {
			return false
		}
		loss := v.countLoss(Restore, m)
		return loss >= 0 && loss < v.countLoss(Recover, v.survivor)
	})
}

// hasNewerDatabase reports whether a cluster without a quorum can be recovered from a database newer than the backup.
func (v view) hasNewerDatabase(backup *Machine) bool {
	if v.survivor == nil || backup.HasLostWrites {
		return false
	}
	return v.survivor.Copy.Revision > backup.Copy.Revision && v.maySurvive(v.survivor).OK()
}
