package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// recordedMonth simulates a recorder, a timer and an operator. Three destinations get the same files.
type recordedMonth struct {
	*testing.T
	random *rand.Rand
	last   segment.Name

	pruned     placeListing
	unpruned   placeListing // what can be restored at best
	windowless placeListing // pruned by the rules of the releases without a window
}

const monthStep = 3 * time.Hour // the length of a segment

func TestRecordedMonth(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			m := &recordedMonth{T: t, random: r}
			m.pruned.place.Keep = engine.BackupKeep{Hourly: 4 * r.IntN(3), Daily: 1 + r.IntN(4), Weekly: r.IntN(2) * r.IntN(4), Monthly: r.IntN(2) * r.IntN(3)}
			m.pruned.place.RecordingWindow = []time.Duration{0, 0, 5 * time.Hour, 60 * time.Hour}[r.IntN(4)]
			m.windowless.place = m.pruned.place
			m.pass([]int{2, 4, 8, 24}[r.IntN(4)], seed%3 == 0)
		})
	}
}

func (m *recordedMonth) pass(timerSteps int, changesID bool) {
	m.last.Until = day(10)
	m.beginChain("c1", segment.Started, 1)
	for step := 1; m.last.Until.Before(day(40)); step++ {
		switch event := m.random.IntN(100); {
		case event < 2:
			m.beginChain(m.last.ClusterID, segment.Compacted, m.last.Last+100)
		case event == 2:
			m.beginChain(m.last.ClusterID, segment.OtherHistory, m.last.Last/2+1)
		case event == 3 && changesID:
			m.beginChain(fmt.Sprint("d", step), segment.OtherCluster, m.last.Last/2+1)
		case event < 12: // by hand, or because users have changed
			m.record(1 + m.random.IntN(3))
		case step%timerSteps == 0:
			m.record(1)
		default:
			m.record(0)
		}
		if step%8 == 0 {
			m.expectWindowRestorable()
		}
	}
}

func (m *recordedMonth) beginChain(clusterID string, cause segment.Cause, revision int64) {
	after := m.last.Until.Add(time.Duration(1+m.random.IntN(30)) * time.Hour)
	chain := segment.Chain{ClusterID: clusterID, ID: fmt.Sprintf("%08x", m.random.Uint32()), Cause: cause}
	m.last = segment.Name{Chain: chain, Last: revision, Until: after}
	m.record(1)
}

// record stores a segment, during which some backups are taken. In one of four the cluster is idle.
func (m *recordedMonth) record(backups int) {
	rate, n := m.random.Int64N(4), m.last
	n.FirstPart, n.LastPart = n.LastPart+1, n.LastPart+1
	n.Span = segment.Span{After: n.Last, Last: n.Last + 10*rate, From: n.Until, Until: n.Until.Add(monthStep)}
	m.last = n
	places := []*placeListing{&m.pruned, &m.unpruned, &m.windowless}
	for _, p := range places {
		p.Segments, p.now = append(p.Segments, n), n.Until
	}
	for i := range int64(backups) {
		b := Backup{State: Complete, Record: smallRecord(n.From.Add(time.Duration(i+1) * monthStep / 10))}
		b.ClusterID, b.Revision = n.ClusterID, n.After+(i+1)*rate
		if m.random.IntN(8) == 0 {
			b.Trial = nil
		}
		for _, p := range places {
			p.backups = slices.Insert(p.backups, 0, b)
		}
		m.prune(b)
	}
}

func (m *recordedMonth) prune(stored Backup) {
	before := m.pruned
	old, spared := before.SpareWindow(ListExpired(before.backups, stored, before.place.Keep))
	m.pruned = before.without(old, before.ListExpiredSegments(namesOf(old), spared))
	m.windowless = pruneWithoutWindow(m.windowless, stored)

	oracle := pruneWithoutWindow(before, stored)
	if lost := oracle.without(m.pruned.backups, m.pruned.Segments); len(lost.backups)+len(lost.Segments) > 0 {
		m.Fatalf("%s removed %q and %v, which stay without a window", stored.Name, namesOf(lost.backups), lost.Segments)
	}
	if lost := m.windowless.without(m.pruned.backups, nil).backups; len(lost) > 0 {
		m.Fatalf("%s: %q are gone, which a destination that never had a window has", stored.Name, namesOf(lost))
	}
	m.expectBounded(stored.ClusterID)
}

// pruneWithoutWindow is the oracle: keep alone selects the backups, and segments go with the backup before them.
func pruneWithoutWindow(p placeListing, stored Backup) placeListing {
	old := ListExpired(p.backups, stored, p.place.Keep)
	return p.without(old, segment.ListExpired(p.Segments, ListBases(p.without(old, nil).backups, ""), ListBases(old, "")))
}

func (p placeListing) without(backups []Backup, segments []segment.Name) placeListing {
	p.backups, _ = p.splitBackups(namesOf(backups))
	p.Segments = lists.Filter(p.Segments, func(n segment.Name) bool { return !slices.Contains(segments, n) })
	return p
}

func (m *recordedMonth) findStart(clusterID string) time.Time {
	own := lists.Filter(m.unpruned.Segments, func(n segment.Name) bool { return n.ClusterID == clusterID })
	return own[len(own)-1].Until.Add(-findWindowLength(m.pruned.place))
}

// expectWindowRestorable wants each moment from the base that it always had, which has its users, and from a spare.
func (m *recordedMonth) expectWindowRestorable() {
	has, best, windowless := m.pruned.listRanges(), m.unpruned.listRanges(), m.windowless.listRanges()
	starts := map[string]time.Time{}
	for _, r := range best {
		starts[r.ClusterID] = m.findStart(r.ClusterID)
	}
	for _, n := range m.unpruned.Segments {
		for _, at := range []time.Time{n.From.Add(time.Minute), n.Until} {
			got, want := listBestBases(has, at), listBestBases(best, at)
			if !at.Before(starts[n.ClusterID]) && !slices.Equal(got, want) {
				m.Fatalf("at %s, %s is restored from %v, want %v", m.last.Until, at, got, want)
			}
			former := listBestBases(windowless, at)
			if len(former) > 0 && len(got) == 0 {
				m.Fatalf("at %s, %s is restored from %v, and without a window from %v", m.last.Until, at, got, former)
			}
		}
	}
}

func (p placeListing) listRanges() []segment.Range {
	return segment.ListRanges(p.Segments, ListBases(p.backups, ""))
}

// listBestBases returns the first two backups that a restore to a time tries.
func listBestBases(ranges []segment.Range, at time.Time) []segment.Base {
	for _, r := range ranges {
		if bases := routeToTime(r, at).bases; len(bases) > 0 {
			return bases[:min(2, len(bases))]
		}
	}
	return nil
}

// expectBounded allows, beyond what keep selects, two backups before the segment in which the window begins. A segment
// has to follow a backup of its chain that stays.
func (m *recordedMonth) expectBounded(clusterID string) {
	start := m.findStart(clusterID).Add(-monthStep)
	extra := lists.Filter(m.pruned.without(m.windowless.backups, nil).backups, func(b Backup) bool {
		return b.ClusterID == clusterID && b.Taken.Before(start)
	})
	if len(extra) > 2 {
		m.Fatalf("at %s, %q stay before the window", m.last.Until, namesOf(extra))
	}
	hasBackup := map[segment.Chain]bool{}
	for _, r := range m.pruned.listRanges() {
		beginsWithBackup := len(r.Bases) > 0 && r.Bases[0].Revision <= r.Segments[0].Last
		hasBackup[r.Chain] = hasBackup[r.Chain] || beginsWithBackup
		if !hasBackup[r.Chain] {
			m.Fatalf("at %s, %v stays without a backup before it", m.last.Until, r.Segments[0])
		}
	}
}
