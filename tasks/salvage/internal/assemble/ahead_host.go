//go:build !companion

package assemble

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/salvage/internal/pages"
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
	unconfirmed, differing, err := j.compareWithReplay(ctx, b)
	if err != nil {
		return nil, err
	}
	r, err := j.replay(ctx, b)
	if err != nil {
		return nil, err
	}
	r.unconfirmed, r.differing = unconfirmed, differing
	return r, nil
}

// compareWithReplay replays the last writes of the WAL that a database has applied. It returns the keys that differ, or
// another reason why the replay does not confirm the database.
func (j *job) compareWithReplay(ctx context.Context, b *base) (unconfirmed string, differing doubts, err error) {
	span := j.findLastWrites(b.index)
	if span == nil {
		return "", nil, nil
	}
	witness, err := j.replaySpan(ctx, span)
	if witness == nil {
		return "no replay of the WAL confirms its rows", nil, err
	}
	defer witness.close()
	j.highestReplayed = max(j.highestReplayed, witness.revision)
	return witness.explainLaterRows(b), witness.listDiffering(b), nil
}

// findLastWrites returns the last span that begins before an index and has writes; nil if there is none.
func (j *job) findLastWrites(index uint64) *entries.Span {
	for _, s := range slices.Backward(j.wal.Spans) {
		if s.First <= index && s.Count(entries.Writes, 0, s.Last()) > 0 {
			return s
		}
	}
	return nil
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
