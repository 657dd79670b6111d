package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// countLoss returns the Loss of a step.
func (v view) countLoss(a Action, m *Machine) sources.Loss {
	switch {
	case a.canBeUndone():
	case a.MakesCluster():
		return v.countLossOfNewCluster(a, m)
	case m.Diverged, m.Data == NotRead && !m.hasMember():
		return sources.Loss{}
	}
	return sources.Loss{IsCounted: true} // a live cluster has all writes of a member that is neither ahead nor diverged
}

func (v view) countLossOfNewCluster(a Action, source *Machine) sources.Loss {
	if source.Copy.Revision == 0 {
		return sources.Loss{}
	}
	r := v.describeReplacement()
	kept := sources.Kept{Source: v.SourceOf(source)}
	if a == Recover && !v.serves {
		kept = r.Continue(v.SourceOf(v.findSurvivor(source)))
	}
	loss := r.CountLoss(kept)
	loss.IsCounted = loss.IsCounted && !v.serves // its clients go on writing
	return loss
}

func (v view) describeReplacement() sources.Replacement {
	r := sources.Replacement{ClusterID: v.ClusterID, Serves: v.serves, Stored: v.History, UnreadStores: v.UnreadStores, WALs: map[string]*sources.WAL{}}
	r.Answering.Revision, r.Answering.Applied = v.findProgress()
	for _, m := range lists.Filter(v.Machines, isHost) {
		if m.Role == Listed || m.Role == Missing {
			r.Members = append(r.Members, m.Member.Host)
		}
		if m.Left.Host != "" {
			r.Copies = append(r.Copies, m.Left)
			r.WALs[m.Left.Host] = m.WAL
		}
	}
	return r
}

// findSurvivor returns the machine on which a recovery from this database continues: see sources.Replacement.FindSurvivor.
func (v view) findSurvivor(database *Machine) *Machine {
	if v.ranking.IsDiverged() || v.databases.IsDiverged() { // a person names the host
		return database
	}
	host := v.describeReplacement().FindSurvivor(database.Member.Host)
	if i := slices.IndexFunc(v.Machines, func(m *Machine) bool { return m.Left.Host == host }); i >= 0 && host != "" {
		return v.Machines[i]
	}
	return database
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
