//go:build !companion

package assemble

import (
	"hash/crc32"
	"hash/maphash"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// The reasons for which a key is doubtful.
const (
	isMissing           = "missing"
	isOutdated          = "outdated or deleted"
	isGarbled           = "value may be garbled"
	isFromFreePage      = "from a free page"
	isReplayedOtherwise = "replay differs"
)

// doubts has a reason for each doubtful key.
type doubts map[string]string

// keyMap is a map that keeps only a hash of each key, since a database can have millions.
type keyMap[V any] struct {
	seed   maphash.Seed
	values map[uint64]V
}

func newKeyMap[V any]() keyMap[V] { return keyMap[V]{maphash.MakeSeed(), map[uint64]V{}} }

func (m keyMap[V]) get(key []byte) V    { return m.values[maphash.Bytes(m.seed, key)] }
func (m keyMap[V]) set(key []byte, v V) { m.values[maphash.Bytes(m.seed, key)] = v }

// version is the last row of a key.
type version struct {
	revision   int64
	sum        uint32 // of the entry
	isLive     bool
	isVerified bool // a checksum covers the value
}

func (v version) is(r pages.Row) bool {
	return v.revision == r.Revision && v.sum == crc32.ChecksumIEEE(r.Entry)
}

// audit compares the keys of a base with all other evidence: the entries that it has applied, and the free pages.
type audit struct {
	doubts           doubts
	leases           map[int64]bool
	mixesCompactions bool

	base   *base
	traces *entries.Traces
	latest keyMap[version]
}

func (j *job) audit(b *base) *audit {
	a := &audit{doubts: doubts{}, leases: map[int64]bool{}, base: b, traces: b.span.Trace(b.index), latest: newKeyMap[version]()}
	a.readVersions()
	a.checkLiveRows()
	a.checkTornRows(j.wal, j.findTornRevision(b))
	for key := range a.traces.ListExisting() {
		if !a.latest.get([]byte(key)).isLive && a.isWithinWAL() {
			a.doubts[key] = isMissing
		}
	}
	for r := range j.file.Rows(j.file.Nodes...) {
		if r.Revision <= b.revision && len(r.Key) > 0 {
			a.checkSurvivor(r)
		}
	}
	return a
}

// isWithinWAL reports whether the WAL has the last entries that the base has applied.
func (a *audit) isWithinWAL() bool { return a.base.index <= a.base.span.Last() }

// readVersions also checks the order of compactions. A compaction goes from the oldest row to the newest, so no
// revision can be missing after a deletion, or after the second row of a key.
func (a *audit) readVersions() {
	var previous int64
	isUncompacted := false
	for r := range a.base.rows {
		if len(r.Key) == 0 { // a restore has raised the revision
			previous = r.Revision
			continue
		}
		a.mixesCompactions = a.mixesCompactions || (isUncompacted && r.Revision > previous+1)
		isUncompacted = isUncompacted || r.Deleted || a.latest.get(r.Key).revision != 0
		previous = r.Revision
		a.latest.set(r.Key, version{revision: r.Revision, sum: crc32.ChecksumIEEE(r.Entry), isLive: !r.Deleted})
	}
}

func (a *audit) checkLiveRows() {
	const nearby = 4 // rows
	span := a.base.span
	var matched uint64 // the entry of the last row that the WAL has
	distance := nearby
	for r := range a.base.rows {
		if !r.IsPut() {
			continue
		}
		distance++
		if index := span.FindPut(r.Key, r.Value, 0); index != 0 {
			matched, distance = index, 0
		}
		v := a.latest.get(r.Key)
		if !v.is(r) {
			continue
		}
		v.isVerified = distance == 0 || (a.base.hasSum && !a.base.needsWitness)
		a.latest.set(r.Key, v)
		if r.Lease != 0 {
			a.leases[r.Lease] = true
		}
		isExpectedInWAL := distance <= nearby && a.isWithinWAL() && a.hasSimilarPut(r, matched)
		switch {
		case !v.isVerified && (r.HasZeroedSector() || isExpectedInWAL):
			a.doubts[string(r.Key)] = isGarbled
		case a.isWithinWAL() && a.traces.Outdates(r.Key, r.Value, r.Revision, r.Lease):
			a.doubts[string(r.Key)] = isOutdated
		}
	}
}

// checkTornRows doubts the values after a revision that may be torn. The disk has lost writes of that time.
func (a *audit) checkTornRows(wal *entries.WAL, after int64) {
	if after >= a.base.revision {
		return
	}
	for r := range a.base.rows {
		if r.Revision > after && mayBeTorn(r, wal) && a.latest.get(r.Key).is(r) {
			a.doubts[string(r.Key)] = isGarbled
		}
	}
}

// mayBeTorn reports whether a row has a large value that the WAL cannot verify. A page in the middle of a value has no
// header that would show its loss.
func mayBeTorn(r pages.Row, wal *entries.WAL) bool {
	hasPut := func(s *entries.Span) bool { return s.FindPut(r.Key, r.Value, 0) != 0 }
	return r.Overflows && r.IsPut() && !slices.ContainsFunc(wal.Spans, hasPut)
}

// hasWrongKeys reports whether the base lacks a put or a deletion.
func (a *audit) hasWrongKeys() bool {
	for _, reason := range a.doubts {
		if reason != isGarbled {
			return true
		}
	}
	return false
}

// hasSimilarPut reports whether the base has applied an entry from an index on, with the row's key and size.
func (a *audit) hasSimilarPut(r pages.Row, from uint64) bool {
	index := a.base.span.FindSize(r.Key, len(r.Value), from)
	return index != 0 && index <= a.base.index && !a.base.span.KeepsValue(r.Key)
}

// checkSurvivor takes a row from any page of the member's database.
func (a *audit) checkSurvivor(r pages.Row) {
	v := a.latest.get(r.Key)
	isOtherCopy := v.isLive && r.IsPut() && v.revision == r.Revision && !v.is(r)
	switch {
	case v.isLive && v.revision < r.Revision:
		a.doubts[string(r.Key)] = isOutdated
	case isOtherCopy && !v.isVerified && !r.HasZeroedSector():
		a.doubts[string(r.Key)] = isGarbled
	case r.IsPut() && v.revision < r.Revision && a.wasNeverDeleted(r):
		a.doubts[string(r.Key)] = isMissing
	}
}

// wasNeverDeleted reports whether the WAL has the put of a row, and nothing after it that can delete the key.
func (a *audit) wasNeverDeleted(r pages.Row) bool {
	index := a.base.span.FindPut(r.Key, r.Value, 0)
	if index == 0 || index > a.base.index || !a.isWithinWAL() {
		return false
	}
	return !a.traces.MayDelete(r.Key, r.Value, r.Lease) && !a.traces.MayExpire(r.Key)
}
