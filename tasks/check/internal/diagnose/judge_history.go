package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// A cluster can serve and have lost writes: a majority of its members has started on old copies of
// their data, or on none. A member that is down then has a higher revision than the cluster, or the sources have a break.

// judgeHistory finds the database or the backup that has the most writes that the cluster lacks.
func (j *judge) judgeHistory() {
	if !j.HasQuorum() {
		return
	}
	j.judgeOrigin()
	j.judgeLeaderWAL()
	j.judgeUnconfirmedBreaks()
	j.judgeReturns()
	for _, s := range j.steps.Select(nil, recovery.Recover, recovery.Restore) {
		m := s.On[0]
		if !j.state.IsAhead(m) {
			continue
		}
		p := DataWentBack{Host: m.Member.Host, Revision: m.Copy.Revision, Break: j.Sources.FindLoss(j.ID)}
		if m.Role == recovery.Backup {
			p.Source = j.findSource()
			p.Break = cmp.Or(p.Break, &sources.Break{Time: p.Source.End})
		}
		revision, _ := j.Progress()
		p.MayHaveOwnWrites = !sources.Source{Revision: revision}.IsEmpty()
		f := j.add(Critical, "data-went-back", wholeCluster, p)
		if p.Break != nil && (p.Break.MayHaveEnded || j.Sources.IsVague(*p.Break)) {
			s.Doubt = cmp.Or(s.Doubt, recovery.Older)
			f.require(NeedData)
		}
		if p.MayHaveOwnWrites && s.Doubt == recovery.Shown {
			s.Doubt = recovery.Rival
			f.require(NeedData)
		}
		j.offerSteps(f, []recovery.Step{s})
	}
}

// judgeUnconfirmedBreaks only warns, because the operator may have accepted such a loss by a new backup.
func (j *judge) judgeUnconfirmedBreaks() {
	for _, b := range slices.Backward(j.Sources.Breaks) {
		if b.ClusterID == j.ID && b.IsUnconfirmed && !b.IsAccepted && !b.IsEnded {
			j.add(Warning, "history-changed", wholeCluster, HistoryChanged{b})
			return
		}
	}
}

// judgeReturns is for breaks that have ended. A proof with the time of this check is not stored in any backup.
func (j *judge) judgeReturns() {
	for _, b := range j.Sources.ListBreaks(j.ID) {
		isUnstored := b.Return != nil && b.Return.Time.Equal(j.Now)
		level := Note
		if b.HasInterimWrites() {
			level = Warning
		} else if !isUnstored {
			continue
		}
		hasWrites := func(s sources.Source) bool { return b.HasInInterim(s) && !s.IsEmpty() }
		f := j.add(level, "data-returned", wholeCluster, DataReturned{Break: b, Interim: j.Sources.Filter(hasWrites).FindEnd()})
		if isUnstored {
			f.show(j.newRemedy(LosesNothing, "backup"))
		}
	}
}

// judgeLeaderWAL is for a leader that was started on a WAL that had lost entries, beside an intact database.
func (j *judge) judgeLeaderWAL() {
	for _, m := range j.members {
		if h := j.Host(m.Host); h.WALLacksWrites && !j.needsSalvage(m) {
			f := j.addOn(Critical, "log-incomplete", h, LeaderWALIncomplete{})
			j.offerSteps(f, j.steps.Select(findMachine(j.state, m), recovery.Rebuild))
		}
	}
}

// hasOtherBackup reports whether the newest backup is of another cluster than the one that answers, and the
// inventory does not say that this one is right.
func (j *judge) hasOtherBackup() bool {
	if !j.Cluster.Known || j.PinnedID() != "" {
		return false
	}
	b := j.findNewestBackup("")
	return b != nil && b.ClusterID != "" && j.findNewestBackup(j.Cluster.ID) == nil
}

// judgeOrigin is for members that serve on the data of a cluster that no backup is of, and no restore has made.
func (j *judge) judgeOrigin() {
	mayBeRestored := j.anyHost(func(h *facts.Host) bool { return !h.Examined || h.IsRestored() })
	if !j.hasOtherBackup() || mayBeRestored {
		return
	}
	b := j.findNewestBackup("")
	restore := j.newRestore(SetsClusterAside, b, "even_if_healthy=true").only(IfBackupIsRight)
	j.add(Warning, "wrong-cluster", wholeCluster, UnexplainedID{b.ClusterID}).require(NeedData).offer(restore)
}
