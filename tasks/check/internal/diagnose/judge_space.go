package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

const (
	quotaWarning, quotaCritical = 80, 95    // percent
	largestQuota                = 8 << 30   // that etcd recommends
	fragmented                  = 100 << 20 // bytes that are worth a defragmentation
)

// Content is what fills a database file.
type Content int

const (
	UnusedPages Content = iota
	OldRevisions
	CurrentKeys
)

// judgeSpace is for the size of the databases. With the alarm NOSPACE, the finding on
// that has the figures.
func (j *judge) judgeSpace() {
	if slices.ContainsFunc(j.Cluster.Alarms, func(a world.Alarm) bool { return a.Kind == world.NoSpace }) {
		return
	}
	if full := j.fullest(); percent(full.Size, full.Quota) >= quotaWarning {
		j.judgeNearQuota(full)
		return
	}
	j.judgeCompaction()
	var members []string
	var unused int64
	for _, m := range j.Members {
		if m.InUse > fragmented && m.InUse < m.Size/2 {
			members = append(members, j.Label(m.ID))
			unused += m.Size - m.InUse
		}
	}
	if len(members) > 0 {
		j.addShared(Note, "database-fragmented", members, Fragmented{unused}).offer(j.upkeep("defrag"))
	}
}

func (j *judge) judgeNearQuota(m examine.MemberFacts) {
	p := NearQuota{Member: m, Percent: percent(m.Size, m.Quota), Mostly: classifyContent(m)}
	level := Warning
	if p.Percent >= quotaCritical {
		level = Critical
	}
	f := j.add(level, "database-near-quota", j.Label(m.ID), p)
	switch {
	case p.Mostly == UnusedPages && m.Size-m.InUse < fragmented: // by default, the playbook skips so little
		f.advise(Defragment).offer(j.upkeep("defrag", "min_free=0"))
	case p.Mostly == UnusedPages:
		f.advise(Defragment).offer(j.upkeep("defrag"))
	case p.Mostly == OldRevisions:
		f.advise(Compact).offer(j.upkeep("free-space"))
	case m.Quota < largestQuota:
		f.advise(RaiseQuota).offerAndShow(j.upkeep("configure", "set=quota-backend-bytes=8GiB"))
		f.show(j.newRemedy(LosesNothing, "free-space").asPlan())
	default:
		f.advise(DeleteKeys).offer(j.upkeep("free-space"))
	}
	j.adviseAutoCompaction(f)
}

func classifyContent(m examine.MemberFacts) Content {
	switch {
	case m.InUse > 0 && percent(m.InUse, m.Quota) < quotaWarning*3/4:
		return UnusedPages
	case m.Revisions > m.Keys:
		return OldRevisions
	}
	return CurrentKeys
}

// fullest returns the observation of the member whose database is nearest to its quota; zero if
// no quota is known.
func (j *judge) fullest() (full examine.MemberFacts) {
	for _, f := range j.Members {
		if f.Quota > 0 && (full.Quota == 0 || percent(f.Size, f.Quota) > percent(full.Size, full.Quota)) {
			full = f
		}
	}
	return full
}

func percent(part, whole int64) int64 {
	if whole == 0 {
		return 0
	}
	return int64(100 * float64(part) / float64(whole))
}
