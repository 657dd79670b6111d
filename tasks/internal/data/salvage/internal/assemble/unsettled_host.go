//go:build !companion

package assemble

import "github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"

// unsettledWrites is how many of the last requests a disk may not have stored, even if no file shows a loss. The WAL has
// no times, so this is an estimate. A higher number would call more sound databases partial.
const unsettledWrites = 64

// listUnsettledValues returns the keys of a result whose large values may be on pages that the disk has lost. Either the
// WAL has lost the request that wrote such a value, or a recent compaction may have moved the value.
// Such a doubt changes the verdict and not the base, because any other base has the same rows and is less complete.
func (j *job) listUnsettledValues(r *result) doubts {
	unsettled := doubts{}
	if r.base.kind != FromDatabase {
		return unsettled
	}
	isAhead := r.base.index > r.base.span.Last()
	mayHaveMoved := !r.isIndependent && (j.endsInCompaction() || j.mayHaveLostCompaction(r))
	if !isAhead && !mayHaveMoved {
		return unsettled
	}
	live := readLiveKeys(r.rows)
	for row := range r.base.rows { // only these rows have their offsets in the damaged file
		isRecent := mayHaveMoved || row.Revision > r.witnessed
		if isRecent && mayBeTorn(row, j.wal) && live.get(row.Key).is(row) {
			unsettled[string(row.Key)] = isGarbled
		}
	}
	return unsettled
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

// mayHaveLostCompaction reports whether the WAL has lost its end, and the database has a compaction that may have been
// in that end. An entry of the WAL, or a root from before its end, shows that a compaction came earlier.
func (j *job) mayHaveLostCompaction(r *result) bool {
	span := r.base.span
	hasLostEnd := j.hasEntriesAfter(span) || j.file.Highest > r.revision
	earlier := j.findLoggedCompaction()
	for _, root := range j.file.Roots {
		if root.Index <= span.Last() {
			earlier = max(earlier, root.Compacted)
		}
	}
	return hasLostEnd && j.file.Compacted > earlier
}
