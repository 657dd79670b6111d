//go:build !companion

package assemble

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// An intact database can be ahead of a WAL that has lost its end. It is then the result, because only it has the last
// writes. But its index does not prove that it has the writes of the WAL: an etcd that starts on a damaged database
// raises the index, and leaves an intact tree with wrong rows. So the result is complete only if a replay confirms it.
// That replay never replaces the database, since it may itself go astray on the later users and compactions.

// findDatabaseAhead returns the member's database as a base if that is intact, and ends in the lost entries that
// follow a span; else nil.
func (j *job) findDatabaseAhead(span *entries.Span) *base {
	own := j.findOwnSnapshot()
	if own.root == nil || !j.endsBefore(span, own.root.Index) || j.isContradicted {
		return nil
	}
	b := j.joinByIndex(FromDatabase, own, span)
	if b == nil || !j.passesAudit(b) {
		return nil
	}
	return b
}

// takeDatabaseAhead returns such a base as the result.
func (j *job) takeDatabaseAhead(ctx context.Context, b *base) (*result, error) {
	compared := j.compareWithReplay(ctx, b)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	r, err := j.replay(ctx, b)
	if err != nil {
		return nil, err
	}
	r.comparison = compared
	return r, nil
}

// compareWithReplay replays the last writes of the WAL that a database has applied.
func (j *job) compareWithReplay(ctx context.Context, b *base) comparison {
	spans := lists.Filter(j.wal.Spans, func(s *entries.Span) bool { return s.First <= b.index && s.Count(entries.Writes, 0, s.Last()) > 0 })
	if len(spans) == 0 {
		return comparison{}
	}
	witness, err := j.replayLastOf(ctx, spans)
	if err != nil {
		return comparison{unconfirmed: "the replay that should confirm it has failed: " + err.Error()}
	}
	if witness == nil {
		return comparison{unconfirmed: "no replay of the WAL confirms its rows"}
	}
	defer witness.close()
	j.highestReplayed = max(j.highestReplayed, witness.revision)
	unconfirmed := witness.explainLaterRows(b)
	if !hasRowsOfLaterSpans(b, witness, spans) {
		unconfirmed = fmt.Sprintf("it has no row for a request that the WAL has after its hole at index %d", witness.base.span.Last()+1)
	}
	return comparison{
		differing: witness.listDiffering(b), unconfirmed: unconfirmed,
		witnessed: witness.revision, isIndependent: witness.base.kind != FromDatabase,
	}
}

// replayLastOf returns the replay of the last of these spans that continues a base; nil if none does, or if the
// database contradicts a replay.
func (j *job) replayLastOf(ctx context.Context, spans []*entries.Span) (*result, error) {
	for _, span := range slices.Backward(j.listSpans()) {
		if !slices.Contains(spans, span) {
			continue
		}
		r, err := j.replaySpan(ctx, span)
		if r != nil || err != nil || j.isContradicted {
			return r, err
		}
	}
	return nil, nil
}

// hasRowsOfLaterSpans reports whether a base has a row for each write of the spans after a replay, in their order.
// These spans are too short for a replay of their own.
func hasRowsOfLaterSpans(b *base, r *result, spans []*entries.Span) bool {
	var writes []entries.Request
	for _, s := range spans {
		for _, e := range s.Select(entries.Writes, r.base.span.Last(), b.index) {
			writes = append(writes, e.Decode())
		}
	}
	for row := range b.rows {
		if len(writes) > 0 && row.Revision > r.revision && writes[0].MayWrite(row.Key, row.Value, row.Deleted) {
			writes = writes[1:]
		}
	}
	return len(writes) == 0
}

// explainLaterRows returns why the entries that the WAL has lost cannot lead from the replay to a later base; "" if they can.
func (r *result) explainLaterRows(later *base) string {
	added := later.revision - r.revision
	if added < 0 {
		return fmt.Sprintf("the WAL leads to revision %d", r.revision)
	}
	// Either the replay has refused requests, or an etcd that has started with an old index has applied some twice.
	isSurplus := added > countPossibleWrites(r.base.span, later.root)
	for row := range later.rows {
		isSurplus = isSurplus || (row.Revision == r.revision+1 && row.IsPut() && r.hasMissed(row))
	}
	if isSurplus {
		return fmt.Sprintf("not all of its revisions after %d can come from the entries that the WAL has lost", r.revision)
	}
	return ""
}

// countPossibleWrites returns how many of the entries between the end of a span and a root can have raised the revision.
func countPossibleWrites(span *entries.Span, root *pages.Root) int64 {
	count := int64(root.Index - span.Last())
	hasNewLeader := root.Term > span.At(span.Last()).Term
	if hasNewLeader { // its first entry is empty
		count--
	}
	return count
}

// listDiffering returns the keys that a later base does not have as the replay has them, at the replay's revision. If a
// compaction has removed that state, only a later row accounts for a missing key. A compacted deletion leaves none.
func (r *result) listDiffering(later *base) doubts {
	replayed, stored := readLiveKeys(r.rows), readLiveKeys(upTo(later.rows, r.revision))
	rewritten := newKeyMap[bool]()
	for row := range later.rows {
		if row.Revision > r.revision && later.compacted > r.revision {
			rewritten.set(row.Key, true)
		}
	}
	differing := doubts{}
	for _, rows := range []iter.Seq[pages.Row]{r.rows, upTo(later.rows, r.revision)} {
		for row := range rows {
			if replayed.get(row.Key) != stored.get(row.Key) && !rewritten.get(row.Key) {
				differing[string(row.Key)] = isReplayedOtherwise
			}
		}
	}
	return differing
}

// readLiveKeys returns the last version of each key; zero for a deleted one.
func readLiveKeys(rows iter.Seq[pages.Row]) keyMap[version] {
	keys := newKeyMap[version]()
	for r := range rows {
		var v version
		if r.IsPut() {
			v = version{revision: r.Revision, sum: crc32.ChecksumIEEE(r.Entry), isLive: true}
		}
		keys.set(r.Key, v)
	}
	return keys
}
