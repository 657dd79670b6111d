package recovery

import (
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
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
	if !v.hasOneHistory(source) {
		return uncounted
	}
	highest := world.FindReach(v.listDatabases()).Highest
	for _, m := range v.Machines {
		if m == v.backup && highest > 0 {
			highest = max(highest, m.Copy.Revision)
		}
	}
	var skipped int64
	for _, m := range v.Machines {
		if m.Copy.Revision > 0 { // else its data is of another cluster
			skipped = max(skipped, world.CountSkipped(m.Skips, source.Copy.Revision))
		}
	}
	return world.LostRevisions(highest, source.Copy.Revision+skipped)
}

func hasLostWrites(m *Machine) bool { return m.HasLostWrites }

// hasOneHistory reports whether the revisions of all sources count the same writes as those of this source.
func (v view) hasOneHistory(source *Machine) bool {
	if v.ranking.Best == nil || v.History.FindLoss(v.ClusterID) != nil {
		return false
	}
	isOfEndedHistory := v.History.HistoryOf(v.SourceOf(source)) != v.History.HistoryOf(v.SourceOf(v.ranking.Best))
	return !isOfEndedHistory && len(v.ranking.Conflicts) == 0 && v.countOverruled(source) == 0 && !v.isSplit
}

// FindSplit is sources.FindSplit for all hosts, including those whose database is damaged.
func (s State) FindSplit() *sources.Split {
	var members []sources.Source
	for _, m := range lists.Filter(s.Machines, isHost) {
		member := s.SourceOf(m)
		if !m.Copy.Readable {
			member.Revision = 0
		}
		members = append(members, member)
	}
	return sources.FindSplit(members)
}

// isBackupNewer reports whether a cluster without a quorum loses less with a backup or a salvage than with its best database.
func (v view) isBackupNewer() bool { return v.survivor != nil && isBackup(v.ranking.Best) }

// hasNewerDatabase reports whether a cluster without a quorum can be recovered from a database newer than the backup.
func (v view) hasNewerDatabase(backup *Machine) bool {
	if v.survivor == nil || v.isBackupNewer() {
		return false
	}
	return !v.compare(backup, v.survivor).Covers() && v.isUsable(v.survivor)
}

func (v view) hasBetterBackup(than *Machine) bool {
	best := v.ranking.Best
	return best != nil && best != than && isBackup(best)
}

// isUsable reports whether the machine's copy was read, and no safety rule refuses it as a source.
func (v view) isUsable(m *Machine) bool {
	return isBackup(m) || (m.Copy.Revision > 0 && v.maySurvive(m).OK())
}
