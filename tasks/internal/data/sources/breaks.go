package sources

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Break is where a cluster has kept its ID, but has not continued its history: its members were started on old data, or on
// none, or it was recovered from a member that lacked stored writes. A restore gives it a new ID, and is no break. Backup records store this type.
type Break struct {
	ClusterID string `json:"cluster_id"`
	// Revision and Time are the last known moment of the history that has ended.
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
	// FoundRevision and Found are the first known moment of the next history.
	FoundRevision int64     `json:"found_revision"`
	Found         time.Time `json:"found"`
	// RaisedTo is the revision at which a recovery has let the next history go on; 0 if it went on at FoundRevision.
	RaisedTo int64 `json:"raised_to,omitempty"`

	IsAccepted bool `json:"accepted,omitempty"` // the operator has given up the lost writes
	// IsUnconfirmed says that only a single member has shown it: see segment.OtherHistory.
	IsUnconfirmed bool `json:"unconfirmed,omitempty"`

	Return *Return `json:"return,omitempty"` // nil unless the lost data has come back
	// IsEnded says that this break has a Return, or lies in the interim of another. AddBreak sets it.
	IsEnded bool `json:"ended,omitempty"`
	// MayHaveEnded says that a return could be neither proved nor ruled out just now. Backup records do not store it.
	MayHaveEnded bool `json:"may_have_ended,omitempty"`
}

// IsLoss reports whether writes are lost, and the operator has yet to decide about them.
func (b Break) IsLoss() bool { return !b.IsAccepted && !b.IsUnconfirmed && !b.IsEnded }

// AddBreak returns the list with a break. Recorders, backups and checks each notice the same break, so one whose time
// overlaps with that of another only narrows that time.
func (l List) AddBreak(b Break) List {
	l.Breaks = slices.Clone(l.Breaks)
	i := slices.IndexFunc(l.Breaks, func(known Break) bool {
		overlaps := known.Time.Before(b.Found) && b.Time.Before(known.Found)
		return known.ClusterID == b.ClusterID && (overlaps || known.Time.Equal(b.Time))
	})
	if i >= 0 && l.Breaks[i].isRepeatedBy(b) {
		proof := l.Breaks[i].Return
		b.Revision, b.Time = proof.Revision, proof.Time
		return l.AddBreak(b)
	}
	if i < 0 {
		l.Breaks = append(l.Breaks, b)
	} else {
		l.Breaks[i] = l.Breaks[i].narrow(b)
	}
	slices.SortStableFunc(l.Breaks, func(a, b Break) int { return a.Time.Compare(b.Time) })
	markEnded(l.Breaks)
	return l
}

// isRepeatedBy reports whether the other break shows that the cluster has lost the same history again, after its return.
func (b Break) isRepeatedBy(other Break) bool {
	if b.Return == nil || !b.Return.Time.After(b.Time) {
		return false
	}
	return !other.Time.After(b.Time) && other.Found.After(b.Return.Time) && other.Found.After(b.Found)
}

func (b Break) narrow(other Break) Break {
	if other.Time.After(b.Time) {
		b.Revision, b.Time = other.Revision, other.Time
	}
	if other.Found.Before(b.Found) {
		b.FoundRevision, b.Found = other.FoundRevision, other.Found
	}
	b.RaisedTo = max(b.RaisedTo, other.RaisedTo)
	b.IsAccepted = b.IsAccepted || other.IsAccepted
	b.IsUnconfirmed = b.IsUnconfirmed && other.IsUnconfirmed
	b.MayHaveEnded = b.MayHaveEnded || other.MayHaveEnded
	b.Return = mergeReturns(b.Return, other.Return, b.Revision)
	return b
}

// EndHistory returns the list with the break of a cluster that was found at a lower revision than the end of its present history.
func (l List) EndHistory(id string, revision int64, found time.Time) List {
	return l.EndHistoryAt(id, world.Skip{From: revision}, found)
}

// EndHistoryAt is EndHistory for a cluster whose revision was then raised.
func (l List) EndHistoryAt(id string, skip world.Skip, found time.Time) List {
	b := Break{ClusterID: id, FoundRevision: skip.From, RaisedTo: skip.To, Found: found}
	for _, s := range l.Within(l.PresentHistory(id)).Sources {
		if s.Revision > skip.From && s.End.After(b.Time) {
			b.Revision, b.Time = s.Revision, s.End
		}
	}
	return l.AddBreak(b)
}

// FindLoss returns the first break of a cluster ID that is a loss; nil if there is none.
func (l List) FindLoss(id string) *Break {
	return lists.Find(l.Breaks, func(b Break) bool { return b.ClusterID == id && b.IsLoss() })
}

// FindLost returns the source that has most of the writes which a cluster has lost; nil if it has lost none, or no source has them.
func (l List) FindLost(id string) *Source {
	loss := l.FindLoss(id)
	if loss == nil {
		return nil
	}
	return l.FindEndBefore(*loss)
}

// FindEndBefore returns the source that has most of the history which a break has interrupted; nil if there is none.
func (l List) FindEndBefore(b Break) *Source {
	return l.Within(l.HistoryOf(Source{ClusterID: b.ClusterID, Begin: b.Time})).FindEnd()
}

// IsVague reports whether a backup may be from either side of a break. It counts as later, but may have more of the lost writes.
func (l List) IsVague(b Break) bool {
	return slices.ContainsFunc(l.Sources, func(s Source) bool {
		return s.ClusterID == b.ClusterID && s.Begin.After(b.Time) && s.Begin.Before(b.Found) && s.Revision > b.Revision
	})
}

// Acceptance returns the variable with which the playbook backup accepts the break. It names the time, so that a timer or
// a script with this variable accepts no later loss.
func (b Break) Acceptance() string {
	return "accept_loss=" + b.Time.UTC().Truncate(time.Second).Add(time.Second).Format(time.RFC3339)
}

// DescribeWrites says how much a cluster that is now at a revision has written since the break. Only a recovery records the
// revision at which it went on. Otherwise that is at least 1, and at most the first one that was seen.
func (b Break) DescribeWrites(revision int64) string {
	if b.RaisedTo > 0 {
		return prose.Count(int(max(revision-b.RaisedTo, 0)), "revision")
	}
	least, most := max(revision-min(b.FoundRevision, b.Revision), 0), max(revision-1, 0)
	count := prose.Count(int(most), "revision")
	switch least {
	case most:
		return count
	case 0:
		return "up to " + count
	}
	return fmt.Sprintf("%d to %s", least, count)
}
