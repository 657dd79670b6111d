package backup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file says why a moment cannot be restored, and which moments can.

// edge is a moment that can be restored: the beginning or the end of a range, or a backup.
type edge struct {
	Moment
	base string // a backup of its history
}

// refuseGap returns the error for a revision or a time that no range covers.
func (h holdings) refuseGap(m Moment) error {
	searched := h
	if m.Revision != 0 {
		searched = h.preferOwn() // revisions of different clusters cannot be compared
	}
	var before, after *edge
	for _, e := range searched.listEdges() {
		switch {
		case m.compareTwo(e.Moment, m) <= 0:
			if before == nil || m.compareTwo(e.Moment, before.Moment) > 0 {
				before = &e
			}
		case after == nil || m.compareTwo(e.Moment, after.Moment) < 0:
			after = &e
		}
	}
	sentences := []string{fmt.Sprintf("%s cannot be restored: %s", m, searched.explainGap(m))}
	if before != nil {
		sentences = append(sentences, "The last moment before it is "+h.offer(*before))
	}
	if after != nil {
		sentences = append(sentences, "The first moment after it is "+h.offer(*after))
	}
	return fmt.Errorf("%s. %s shows what can be restored", strings.Join(sentences, ". "), advice.Inline("backups"))
}

// compareTwo orders two moments by their revisions if m is a revision, and else by their times.
func (m Moment) compareTwo(a, b Moment) int {
	if m.Revision != 0 && a.Revision != b.Revision {
		return cmp.Compare(a.Revision, b.Revision)
	}
	return a.Time.Compare(b.Time)
}

// preferOwn leaves out what is of other clusters, unless nothing is of this one.
func (h holdings) preferOwn() holdings {
	if own := lists.Filter(h.backups, func(b Backup) bool { return h.isUsable(b) && h.isOwn(b) }); len(own) > 0 {
		h.backups = own
		h.ranges = lists.Filter(h.ranges, h.isOwnRange)
	}
	return h
}

func (h holdings) listEdges() (all []edge) {
	for _, b := range lists.Filter(h.backups, h.isUsable) { // a range begins with a backup
		all = append(all, edge{Moment{b.Revision, b.Taken}, b.Name})
	}
	for _, r := range h.ranges {
		if len(r.Bases) > 0 {
			all = append(all, edge{Moment{r.Last, r.Until}, r.Bases[0].Name})
		}
	}
	return all
}

// offer returns a moment and how to restore it. That is by its time if its revision would choose another history.
func (h holdings) offer(e edge) string {
	covering := h.listCovering(e.Revision)
	isMistaken := len(covering) > 0 && !hasBase(covering[0], e.base)
	isRecorded := slices.ContainsFunc(covering, func(r segment.Range) bool { return hasBase(r, e.base) })
	switch {
	case isMistaken && isRecorded:
		return fmt.Sprintf("%s: pass %s", e.Moment, h.spell(e.Time.UTC().Format(time.RFC3339Nano)))
	case isMistaken:
		return fmt.Sprintf("%s: restore backup %s", e.Moment, e.base)
	}
	return fmt.Sprintf("%s: pass %s", e.Moment, h.spell(e.Revision))
}

// pinMoment returns the value of at for the end of a route. That is its time if another history has, or may get, its revision.
func (h holdings) pinMoment(way route, revision int64) string {
	at, hasOtherHistory := way.goal.Time, false
	for _, r := range h.ranges {
		beginsAnew := r.Cause == segment.LostWrites || r.Cause == segment.OtherHistory
		hasOtherHistory = hasOtherHistory || beginsAnew || r.ClusterID != way.chain.ClusterID
		if at.IsZero() && r.Chain == way.chain && r.Last == revision {
			at = r.Until
		}
	}
	if hasOtherHistory && !at.IsZero() {
		return at.UTC().Format(time.RFC3339Nano)
	}
	return fmt.Sprint(revision)
}

// explainGap says why no range covers a moment.
func (h holdings) explainGap(m Moment) string {
	i := slices.IndexFunc(h.ranges, func(r segment.Range) bool {
		return (m.Revision != 0 && m.Revision <= r.Last) || (m.Revision == 0 && !m.Time.After(r.Until))
	})
	switch {
	case len(h.ranges) == 0:
		return "no continuous backup of this cluster is stored, so only the moments of its backups exist"
	case i < 0:
		return "the recording ends before it"
	case i == 0 && len(h.ranges[i].Bases) > 0:
		return "the recording can be restored only from its first backup on"
	}
	return h.explainBeginning(h.ranges[i])
}

// explainBeginning says why nothing before the first backup of a range can be restored.
func (h holdings) explainBeginning(r segment.Range) string {
	var earlier *segment.Range
	for _, other := range h.ranges {
		if other.Chain == r.Chain && other.Last < r.After {
			earlier = &other
		}
	}
	if earlier != nil {
		return fmt.Sprintf("the segments of chain %s with %s are missing or have expired", r.ID, describeRevisions(earlier.Last+1, r.After))
	}
	text := fmt.Sprintf("the recording has a gap, because %s", r.Cause.Describe())
	if r.FollowsHole { // the segments before a chain's first backup expire at once, so this is not the cause
		text += fmt.Sprintf("; the segments of the new chain %s up to revision %d have expired or are missing", r.ID, r.After)
	}
	if len(r.Bases) == 0 {
		text += "; no backup from after that is stored"
	}
	return text
}

// refuseUnreachable returns the error for latest, if r has later revisions than end.
func (h holdings) refuseUnreachable(r segment.Range, end edge) error {
	return fmt.Errorf("revisions up to %d are recorded, but cannot be restored: %s. The last good moment is %s", r.Last, h.explainBeginning(r), h.offer(end))
}

// refuseJump returns the error for a time that a jump of a range has skipped or repeated.
func (h holdings) refuseJump(r segment.Range, j segment.Jump, at time.Time) error {
	how := "never showed"
	if j.To.Before(j.From) {
		how = "showed twice"
	}
	text := fmt.Sprintf("%s is a time that the recorder's clock %s: %s. Restore a revision instead", ShowTime(at), how, describeJump(j))
	canRestore := func(revision int64) bool {
		return len(r.Bases) > 0 && r.Bases[0].Revision <= revision && revision <= r.Last
	}
	if canRestore(j.Revision) {
		text += ". For the last one before the jump, pass " + h.spell(j.Revision)
	}
	if canRestore(j.Revision + 1) {
		text += ". For the first one after the jump, pass " + h.spell(j.Revision+1)
	}
	return errors.New(text)
}

func describeJump(j segment.Jump) string {
	return fmt.Sprintf("after revision %d, the recorder's clock jumped from %s to %s", j.Revision, ShowTime(j.From), ShowTime(j.To))
}

func describeRange(r segment.Range) string {
	return fmt.Sprintf("cluster ID %s, from %s to %s", r.ClusterID, Moment{r.After, r.From}, Moment{r.Last, r.Until})
}

func describeRevisions(first, last int64) string {
	if first == last {
		return fmt.Sprint("revision ", first)
	}
	return fmt.Sprintf("revisions %d to %d", first, last)
}
