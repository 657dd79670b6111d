//go:build !companion

package assemble

import "github.com/etcdplay/etcdplay/tasks/salvage/internal/entries"

// unsettledWrites is how many of the last requests a disk may not have stored, even if no file shows a loss. The WAL has
// no times, so this is an estimate. A higher number would call more sound databases partial.
const unsettledWrites = 64

// listMovedValues returns the keys of a result whose values a compaction may have moved to pages that the disk has lost.
// Such a doubt changes the verdict and not the base, because any other base has the same rows and is less complete.
func (j *job) listMovedValues(r *result) doubts {
	moved := doubts{}
	hasUncheckedRows := r.base.kind == FromDatabase && !r.isIndependent
	hasRecentCompaction := j.endsInCompaction() || j.mayHaveLostCompaction(r.base)
	if !hasUncheckedRows || !hasRecentCompaction {
		return moved
	}
	live := readLiveKeys(r.rows)
	for row := range r.base.rows { // only these rows have their offsets in the damaged file
		if mayBeTorn(row, j.wal) && live.get(row.Key).is(row) {
			moved[string(row.Key)] = isGarbled
		}
	}
	return moved
}

// endsInCompaction reports whether the last compaction may be among the writes that the disk has lost.
func (j *job) endsInCompaction() bool {
	var hasCompaction bool
	var laterWrites int
	for _, span := range j.wal.Spans {
		for _, e := range span.Select(entries.Compaction|entries.Writes, 0, span.Last()) {
			laterWrites++
			if e.Kind&entries.Compaction != 0 {
				hasCompaction, laterWrites = true, 0
			}
		}
	}
	return hasCompaction && laterWrites <= unsettledWrites
}

// mayHaveLostCompaction reports whether a database is ahead of the WAL, and has a compaction that the WAL does not have.
func (j *job) mayHaveLostCompaction(b *base) bool {
	return b.index > b.span.Last() && j.file.Compacted > j.findLoggedCompaction()
}
