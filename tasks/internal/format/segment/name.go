// Package segment has the stored form of a continuous backup: the names and the contents of segments, and what can be
// restored from them. docs/reference/formats.md describes the format. It must not know clusters, nor how destinations
// store files. Begin reading at Name, then Part and ListRanges.
package segment

import (
	"fmt"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// Chain is what one recorder has recorded of one history without a break.
type Chain struct {
	ClusterID string `json:"cluster_id"` // hex
	ID        string `json:"chain"`      // eight random hex digits
	Cause     Cause  `json:"cause"`
}

// Cause says why a recorder has begun a chain.
type Cause string

const (
	Started      Cause = "start"     // it had no earlier chain
	Compacted    Cause = "compacted" // a compaction has removed revisions that it had not read
	OtherHistory Cause = "history"   // a member has other revisions than were recorded. It is only read: the recorder asks a quorum
	LostWrites   Cause = "lost"      // a quorum has other revisions than were recorded
	OtherCluster Cause = "cluster"   // the cluster has another ID
	Behind       Cause = "behind"    // to catch up would have stalled the cluster's writes
	Unrecordable Cause = "revision"  // one revision was too large, or a serving member has repeatedly failed to send it
)

// Describe returns the cause as a clause.
func (c Cause) Describe() string {
	switch c {
	case Started:
		return "a recorder was started"
	case Compacted:
		return "a compaction removed revisions before they were recorded"
	case OtherHistory:
		return "the cluster's history changed, as after a restore"
	case LostWrites:
		return "the cluster lost recorded writes, as after a start on old or empty disks"
	case OtherCluster:
		return "the cluster got another ID, as after a restore"
	case Behind:
		return "the recorder was too far behind to catch up without stalling writes"
	case Unrecordable:
		return "one revision could not be recorded"
	}
	return "the recorder began anew (" + string(c) + ")"
}

// Span is a stretch of a chain: all revisions after After up to Last. The two are equal if nothing was written. The
// times are those of the recorder's clock, in milliseconds. From is the Until of the span before it, unless that clock
// has jumped between them.
type Span struct {
	After int64     `json:"after"`
	Last  int64     `json:"last"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until"` // no later revision had reached the recorder by then
}

// Name is what the name of a segment's file says. A segment has one or more parts, which a chain numbers from 1.
type Name struct {
	Chain
	FirstPart, LastPart int64
	Span
}

const timeLayout = "20060102T150405.000Z"

var nameForm = lazyregexp.New(`^([0-9a-f]{1,16})_([0-9a-f]{8})-([a-z]+)_(\d{10,})-(\d{10,})_(\d+)-(\d+)_(\d{8}T\d{6}\.\d{3}Z)-(\d{8}T\d{6}\.\d{3}Z)\.seg$`)

// String returns the name of the file.
func (n Name) String() string {
	return fmt.Sprintf("%s_%s-%s_%010d-%010d_%d-%d_%s-%s.seg", n.ClusterID, n.ID, n.Cause, n.FirstPart, n.LastPart, n.After, n.Last,
		n.From.UTC().Format(timeLayout), n.Until.UTC().Format(timeLayout))
}

// ParseName reads the name of a file. ok is false if it is not that of a segment.
func ParseName(file string) (n Name, ok bool) {
	m := nameForm.FindStringSubmatch(file)
	if m == nil {
		return n, false
	}
	n.Chain = Chain{ClusterID: m[1], ID: m[2], Cause: Cause(m[3])}
	for i, number := range []*int64{&n.FirstPart, &n.LastPart, &n.After, &n.Last} {
		*number, _ = strconv.ParseInt(m[4+i], 10, 64) // the comparison below finds an error
	}
	n.From, _ = time.Parse(timeLayout, m[8])
	n.Until, _ = time.Parse(timeLayout, m[9])
	return n, n.String() == file && n.FirstPart <= n.LastPart && n.After <= n.Last
}

// IsFollowedBy reports whether next begins where the segment ends, in parts, revisions and time.
func (n Name) IsFollowedBy(next Name) bool {
	return next.Chain == n.Chain && next.FirstPart == n.LastPart+1 && next.After == n.Last && next.From.Equal(n.Until)
}

// Extend returns the name of a segment that has the parts of this one up to those of last.
func (n Name) Extend(last Name) Name {
	n.LastPart, n.Last, n.Until = last.LastPart, last.Last, last.Until
	return n
}
