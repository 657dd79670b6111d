package backup

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Range is a stretch of a continuous backup in which no segment is missing. That is known from the names of the
// segments: only Verify and a restore read them.
type Range struct {
	Place     string `json:"place"`
	ClusterID string `json:"cluster_id"`
	// Backup is the name of the first backup within the range. Without one, nothing of the range can be restored.
	Backup string `json:"backup"`
	// The first moment is that of Backup, if there is one.
	FirstRevision int64     `json:"first_revision"`
	LastRevision  int64     `json:"last_revision"`
	From          time.Time `json:"from"`
	Until         time.Time `json:"until"`
	// Cause says why the range does not begin earlier, as a clause.
	Cause string `json:"cause"`
	// ClockJumps has the revisions after which the recorder's clock has jumped.
	ClockJumps []int64 `json:"clock_jumps,omitempty"`
	// Ended says that the recording was ended on purpose after this range.
	Ended bool `json:"ended,omitempty"`
}

// mostLag is how old the end of a recording may be. An idle recorder stores a segment each minute, and a watched
// cluster's places are read once a minute.
const mostLag = 3 * time.Minute

// IsStale reports whether the recorder of the newest range has stopped, lags, or has a wrong clock.
func (r Range) IsStale(now time.Time) bool { return !r.Ended && now.Sub(r.Until).Abs() > mostLag }

// NewRanges returns a Range for each of ranges. others are the files beside the segments.
func NewRanges(p engine.BackupPlace, ranges []segment.Range, others []string) (all []Range) {
	isBegun := map[segment.Chain]bool{}
	for _, found := range ranges {
		r := Range{
			Place: p.Name, ClusterID: found.ClusterID, FirstRevision: found.After, LastRevision: found.Last, From: found.From, Until: found.Until,
			Cause: found.Cause.Describe(), Ended: slices.Contains(others, endFile(found)),
		}
		switch {
		case isBegun[found.Chain]:
			r.Cause = "the segments before it have expired, or are missing"
		case found.FollowsHole: // at least those before the first backup have
			r.Cause += ", and the first segments after that have expired"
		}
		isBegun[found.Chain] = true
		if len(found.Bases) > 0 {
			first := found.Bases[0]
			r.Backup, r.FirstRevision, r.From = first.Name, first.Revision, first.Taken.UTC()
		}
		if r.Until.Before(r.From) && len(found.Jumps) == 0 { // the backup is newer than the last segment, and has the same revision
			r.Until = r.From
		}
		for _, jump := range found.Jumps {
			r.ClockJumps = append(r.ClockJumps, jump.Revision)
		}
		all = append(all, r)
	}
	return all
}

// NewestRestorable returns the last range that has a backup, of the cluster with this ID, or with "" of any. It returns nil
// if there is none. all is of one place.
func NewestRestorable(all []Range, id string) *Range {
	for i, r := range slices.Backward(all) {
		if r.Backup != "" && (id == "" || r.ClusterID == id) {
			return &all[i]
		}
	}
	return nil
}
