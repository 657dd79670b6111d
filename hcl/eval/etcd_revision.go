package eval

import (
	"strconv"
	"time"
)

// raised is the revision at which a restored cluster has to begin, so that no watcher has seen a higher one.
type raised struct {
	Revision int64 `cty:"revision"`
	Bump     int64 `cty:"bump"`
	Behind   int64 `cty:"behind"`
}

const (
	// revisionsPerSecond is more than a cluster writes on average.
	revisionsPerSecond = 10_000
	// mostExact is the first number that some clients round, such as those with lua-cjson. A revision
	// can never be lowered again.
	mostExact = 100_000_000_000_000
	// largeStep covers a week at 1,500 writes a second.
	largeStep = 1_000_000_000
)

// raiseRevision takes the new revision from the time. No host may know the last revision that a watcher saw, and
// an earlier restore may have raised it, so no fixed amount is enough. The plan and the run also have to agree on it
// while the old cluster takes writes. It has 14 digits until the year 2286.
func raiseRevision(snapshot, highest int64, at time.Time) raised {
	r := raised{Revision: at.Unix() * revisionsPerSecond, Behind: highest - snapshot}
	if highest = max(highest, snapshot); highest >= mostExact { // an earlier etcdplay has taken the digits of the date
		date, _ := strconv.ParseInt(at.UTC().Format("060102150405"), 10, 64) // these are digits
		r.Revision = date * revisionsPerSecond
	}
	if r.Revision <= highest {
		r.Revision = (highest/largeStep + 2) * largeStep
	}
	r.Bump = r.Revision - snapshot
	return r
}
