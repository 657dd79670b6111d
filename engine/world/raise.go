package world

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

const (
	// revisionsPerMillisecond is more than a cluster writes on average.
	revisionsPerMillisecond = 10
	// mostExact is the first number that some clients round, such as those with lua-cjson. A revision
	// can never be lowered again.
	mostExact = 100_000_000_000_000
	// LargeStep is a number of revisions that covers a week at 1,500 writes a second.
	LargeStep = 1_000_000_000
)

// RaiseAbove returns the revision or raft index at which a cluster has to begin that replaces one which has reached
// highest, or more. It takes the number from the time: no host may know the last revision that a client saw, and an
// earlier restore may have raised it, so no fixed amount is enough. A plan and its run also have to agree on it while
// the old cluster takes writes. It has 14 digits until the year 2286.
func RaiseAbove(highest int64, at time.Time) int64 {
	raised := at.UnixMilli() * revisionsPerMillisecond
	if highest >= mostExact { // an earlier etcdplay has taken the digits of the date
		date, _ := strconv.ParseInt(at.UTC().Format("060102150405"), 10, 64) // these are digits
		raised = date * 1000 * revisionsPerMillisecond
	}
	if raised <= highest {
		return (highest/LargeStep + 2) * LargeStep
	}
	return raised
}

// Skip is revisions that a restore has passed over, and that no write has made: those above From, up to and including To.
type Skip struct {
	From int64 `json:"from" cty:"from" play:"from" doc:"The last revision of the data before the restore."`
	To   int64 `json:"to" cty:"to" play:"to" doc:"The revision that the restore has raised it to."`
}

// CountSkipped returns how many of the revisions above kept are no writes. skips may list a Skip several times.
func CountSkipped(skips []Skip, kept int64) (skipped int64) {
	for _, s := range slices.SortedFunc(slices.Values(skips), func(a, b Skip) int { return cmp.Compare(a.From, b.From) }) {
		skipped += max(s.To-max(s.From, kept), 0)
		kept = max(kept, s.To)
	}
	return skipped
}
