//go:build !companion

package assemble

import (
	"bytes"
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// replayProven returns the last state that a base without a known fault leads to; nil if there is none. If the WAL has
// holes, that is the end of the last span that continues such a base.
func (j *job) replayProven(ctx context.Context) (*result, error) {
	for _, span := range slices.Backward(j.listSpans()) {
		if b := j.findDatabaseAhead(span); b != nil {
			return j.takeDatabaseAhead(ctx, b)
		}
		r, err := j.replaySpan(ctx, span)
		if r != nil || err != nil {
			return r, err
		}
	}
	return nil, ctx.Err()
}

// listSpans leaves out most fragments of a torn end, because each span costs several readings of all rows. A damaged
// database usually ends in the first fragments, and an intact one at its index.
func (j *job) listSpans() (spans []*entries.Span) {
	const firstFragments = 3
	all, applied := j.wal.Spans, j.findApplied()
	for i, span := range all {
		isEarly := i < firstFragments || !all[i-firstFragments].IsFragment
		isAtDatabase := span.Continues(applied) || j.endsBefore(span, applied)
		if isEarly || isAtDatabase || i == len(all)-1 {
			spans = append(spans, span)
		}
	}
	return spans
}

// endsBefore reports whether an index is among the lost entries that directly follow a span.
func (j *job) endsBefore(span *entries.Span, index uint64) bool {
	isNearer := func(s *entries.Span) bool { return s.First > span.First && s.First <= index+1 }
	return span.Last() < index && !slices.ContainsFunc(j.wal.Spans, isNearer)
}

// replaySpan returns the result of the best base that a span continues; nil if there is none.
func (j *job) replaySpan(ctx context.Context, span *entries.Span) (*result, error) {
	for b := range j.listBases(span) {
		r, err := j.replay(ctx, b)
		if err != nil {
			return nil, err
		}
		agrees := len(r.differing) == 0
		hasAllRevisions := r.revision >= j.file.Highest
		isOfOtherHistory := b.needsWitness && (!agrees || r.compared == 0)
		switch {
		case isOfOtherHistory:
			j.reject(b, "nothing shows that it is of the same history as the WAL")
		case span.IsFragment && r.leases.isUncertain: // an earlier span may have the entries of these leases
		case agrees && (hasAllRevisions || j.endsEarly(r)):
			return r, nil
		case b.kind != FromDatabase && hasAllRevisions: // partial, but better than the damaged rows
			return r, nil
		default:
			j.reject(b, "its replay does not give the rows that have survived")
			if b.kind == FromDatabase {
				j.isContradicted, j.highestReplayed = true, max(j.highestReplayed, r.revision)
			}
		}
		r.close()
		if b.kind == FromDatabase {
			break
		}
	}
	return nil, nil
}

// endsEarly reports whether the rows after a replay come from entries that its span lacks. The replay has then given an
// earlier state, but a true one. Otherwise requests may have failed in the replay because the base lacks keys.
func (j *job) endsEarly(r *result) bool {
	span := r.base.span
	if r.confirmed == r.revision {
		return true
	}
	hasLostEntries := j.hasEntriesAfter(span)
	next := pages.Row{Position: pages.End}
	for row := range j.file.Rows(j.file.Nodes...) {
		if row.Revision <= r.revision || !row.IsPut() {
			continue
		}
		hasLostEntries = hasLostEntries || lacksPut(span, row)
		if row.Position.Before(next.Position) {
			next = row
		}
	}
	return hasLostEntries && !r.hasMissed(next)
}

// hasEntriesAfter reports whether the WAL or the database's index shows that the member has written past a span.
func (j *job) hasEntriesAfter(span *entries.Span) bool {
	return j.wal.HasDamagedEnd || span.Last() < max(j.wal.Last(), j.findApplied())
}

// lacksPut reports whether no entry of a span can have written a row, even if a lost page has garbled its value.
func lacksPut(span *entries.Span, r pages.Row) bool {
	if !r.IsPut() || span.KeepsValue(r.Key) {
		return false
	}
	if r.Overflows || r.HasZeroedSector() {
		return span.FindSize(r.Key, len(r.Value), 0) == 0
	}
	return span.FindPut(r.Key, r.Value, 0) == 0
}

// hasMissed reports whether a row above the replay's revision seems to come from a replayed entry. A value that clients
// put again and again shows nothing.
func (r *result) hasMissed(later pages.Row) bool {
	span := r.base.span
	index := span.FindPut(later.Key, later.Value, 0)
	if index <= r.base.index || span.FindPut(later.Key, later.Value, index+1) != 0 {
		return false
	}
	for row := range r.rows {
		isSamePut := bytes.Equal(row.Key, later.Key) && bytes.Equal(row.Value, later.Value)
		if isSamePut && row.Version < later.Version {
			return false
		}
	}
	return true
}

// findTornRevision returns the revision after which the rows of a base may be as new as the writes that the WAL has
// lost. It returns the base's own revision if the base ends before these writes.
func (j *job) findTornRevision(b *base) int64 {
	if b.kind != FromDatabase {
		return b.revision
	}
	stable := j.wal.BeforeTear
	if stable == nil || b.index <= stable.Last() {
		return b.revision
	}
	anchors := j.listAnchors(b.rows, stable, 0)
	if len(anchors) == 0 {
		return 0
	}
	return anchors[0].revision
}
