package backup

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// findWindowStarts returns when the window begins, for each cluster ID that has segments.
func (v *Verification) findWindowStarts(named []segment.Range) map[string]time.Time {
	names := lists.FlatMap(named, func(r segment.Range) []segment.Name { return r.Segments })
	return segment.FindWindowStarts(names, findWindowLength(v.Place), v.Listed)
}

// addHoles adds the holes in chains that retention has not made: those that end at no backup, and those inside the
// window that follow their chain's mark.
func (v *Verification) addHoles(found checkedPlace, named []segment.Range) {
	hasUnknownBackup := slices.ContainsFunc(found.Files, func(f checkedFile) bool {
		return f.backup != nil && (f.backup.isUnread || f.backup.State == Newer)
	})
	if hasUnknownBackup { // any hole may end at that one, which is a fault already
		return
	}
	starts := v.findWindowStarts(named)
	reached := map[segment.Chain]int64{}
	for _, r := range named {
		last, isBegun := reached[r.Chain]
		reached[r.Chain] = r.Last
		beginsAtBackup := len(r.Bases) > 0 && r.Bases[0].Revision <= r.Segments[0].Last
		m := lists.Find(found.marks, func(m Mark) bool { return m.IsOf(r.Chain) && m.After < r.After })
		isExpected := m != nil && r.From.After(starts[r.ClusterID])
		switch {
		case isBegun && !beginsAtBackup:
			v.addHole(r, last)
		case isExpected && (isBegun || v.hasBackupBetween(*m, r)):
			v.addHole(r, max(last, m.After))
		}
	}
}

// hasBackupBetween reports whether a backup could begin a restore with the segments between a mark and a range.
func (v *Verification) hasBackupBetween(m Mark, r segment.Range) bool {
	return slices.ContainsFunc(v.Backups, func(b Backup) bool {
		return b.ClusterID == r.ClusterID && m.After <= b.Revision && b.Revision < r.After
	})
}

// addHole adds that the segments between a revision and a range are missing.
func (v *Verification) addHole(r segment.Range, after int64) {
	text := fmt.Sprintf("the segments of chain %s with %s are missing", r.ID, describeRevisions(after+1, r.After))
	v.Faults = append(v.Faults, Fault{Kind: faultMissing, Text: text})
}

// addLostChains adds the chains of which only the mark is left, unless a later chain has begun before the window.
func (v *Verification) addLostChains(found checkedPlace, named []segment.Range) {
	starts := v.findWindowStarts(named)
	for _, m := range found.marks {
		isThere := slices.ContainsFunc(named, func(r segment.Range) bool { return m.IsOf(r.Chain) })
		hasExpired := slices.ContainsFunc(named, func(r segment.Range) bool {
			return r.ClusterID == m.clusterID && r.From.After(m.From) && !r.From.After(starts[m.clusterID])
		})
		hasBackup := slices.ContainsFunc(v.Backups, func(b Backup) bool { return b.ClusterID == m.clusterID })
		if isThere || hasExpired || !hasBackup {
			continue
		}
		text := fmt.Sprintf("all segments of chain %s, which was recorded after revision %d, are missing. If they were deleted on purpose, delete %s too",
			m.chain, m.After, m.File(v.Cluster))
		v.Faults = append(v.Faults, Fault{Kind: faultMissing, Text: text})
	}
}
