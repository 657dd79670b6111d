//go:build !companion

package assemble

import (
	"iter"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// comparedRevisions is how many revisions next to a join have to match the WAL.
const comparedRevisions = 16

// anchor is a revision whose entry in the WAL is known, since both have a key and value that occur only once.
type anchor struct {
	revision   int64
	index      uint64
	followers  int  // later puts that the WAL has in the same order
	isRepeated bool // an earlier row has the same key and value
}

// listAnchors returns the anchors from a revision on, the oldest first.
func (j *job) listAnchors(rows iter.Seq[pages.Row], span *entries.Span, from int64) (anchors []anchor) {
	revisions := map[uint64]int64{} // by index; the last revision that matches that entry
	var reached uint64
	pending := 0 // the anchors from here on have too few followers yet
	for r := range rows {
		if r.Revision < from || !r.IsPut() || span.KeepsValue(r.Key) {
			continue
		}
		first, next := span.FindPut(r.Key, r.Value, 0), span.FindPut(r.Key, r.Value, reached)
		mayBeGarbled := first == 0 && span.FindSize(r.Key, len(r.Value), reached) != 0 && (r.Overflows || r.HasZeroedSector())
		switch {
		case mayBeGarbled:
			continue
		case next == 0: // an old value was put again, so these matches were by chance
			anchors, reached = anchors[:pending], first
		default:
			reached = next
		}
		for i := pending; i < len(anchors); i++ {
			anchors[i].followers++
			if anchors[i].followers == comparedRevisions {
				pending++
			}
		}
		isUnique := first != 0 && span.FindPut(r.Key, r.Value, first+1) == 0 && !j.isInOtherSpan(r, span)
		if isUnique {
			anchors = append(anchors, anchor{revision: r.Revision, index: first, isRepeated: revisions[first] != 0})
			revisions[first] = r.Revision
		}
	}
	return slices.DeleteFunc(anchors, func(a anchor) bool { return revisions[a.index] != a.revision })
}

func (j *job) isInOtherSpan(r pages.Row, span *entries.Span) bool {
	return slices.ContainsFunc(j.wal.Spans, func(s *entries.Span) bool { return s != span && s.FindPut(r.Key, r.Value, 0) != 0 })
}

// isConfirmed reports whether more than chance speaks for an anchor. Its row may come from a lost entry with the same
// key and value. last is the last anchor of the span.
func (j *job) isConfirmed(a, last anchor, span *entries.Span) bool {
	switch {
	case a.isRepeated && j.hasEntriesAfter(span):
		return false
	case span != j.wal.Spans[0]:
		return a.index < last.index
	}
	// A lost entry may have repeated the put, after a lost compaction has removed the rows of the later entries.
	mayBeLaterPut := j.hasEntriesAfter(span) && span.Count(entries.Keys, a.index, span.Last()) > 0
	return a.followers > 0 || (a.index <= j.findApplied() && !mayBeLaterPut)
}

// isOutdated reports whether the member's database is intact, but ends before a span begins.
func (j *job) isOutdated(span *entries.Span) bool {
	return findIntactRoot(j.file) != nil && j.findApplied()+1 < span.First
}

// joinByContent joins the WAL as early as possible, since the WAL has checksums and the newest pages are the likeliest
// to be lost. It returns nil if there is no such join.
func (j *job) joinByContent(top *pages.Node, span *entries.Span) *base {
	if j.isOutdated(span) {
		return nil
	}
	compacted := j.findCompacted()
	rows := untilGap(j.file.Rows(j.file.Prefix(top)...), compacted)
	root, earliest := j.chooseRoot(span, span.Last())
	anchors := j.listAnchors(rows, span, compacted)
	if n := len(anchors); n > 0 && anchors[n-1].index <= earliest {
		root, earliest = j.chooseRoot(span, anchors[n-1].index-1)
	}
	mayFindRootEarlier := span.IsFragment && len(j.file.Roots) > 0
	if root == nil && (span.HasUsers() || mayFindRootEarlier) {
		return nil
	}
	for _, a := range anchors {
		if a.index <= earliest || !j.isConfirmed(a, anchors[len(anchors)-1], span) {
			continue
		}
		if a.revision > compacted {
			return newBaseAt(rows, span, root, compacted, a.revision-1, a.index-1)
		}
		// The state before the compaction is gone. The state after it is known if this row is all of its revision.
		puts, deletions := span.At(a.index).Decode().ListWrites()
		if len(puts)+len(deletions) == 1 {
			return newBaseAt(rows, span, root, compacted, a.revision, a.index)
		}
	}
	return nil
}

// newBaseAt returns a base from the member's database that ends just before or after an anchor.
func newBaseAt(rows iter.Seq[pages.Row], span *entries.Span, root *pages.Root, compacted, revision int64, index uint64) *base {
	return &base{
		kind: FromDatabase, title: databaseTitle, rows: upTo(rows, revision), revision: revision, compacted: compacted,
		span: span, index: index, root: root, isAtPut: true,
	}
}

// joinByIndex joins the WAL at the index in an intact database. It returns nil if they do not fit together.
func (j *job) joinByIndex(kind string, s snapshot, span *entries.Span) *base {
	root := s.root
	b, end := s.beginBase(kind, span)
	isAhead := root.Index > span.Last()
	hasOtherTerm := root.Term != 0 && span.Has(root.Index) && span.At(root.Index).Term != root.Term
	switch {
	case root.Index+1 < span.First:
		j.reject(b, "it ends at index %d, but the WAL is unbroken only from index %d on", root.Index, span.First)
	case isAhead && kind == FromSnapshot:
		j.reject(b, "it is at index %d, but the WAL ends at index %d", root.Index, span.Last())
	case hasOtherTerm, isAhead && !j.hasMember(root):
		j.reject(b, "it is not of the same history as the WAL")
	case !root.IsEmpty && end.last != root.Top.Last:
		j.reject(b, "it lacks rows after revision %d", b.revision)
	case !root.IsEmpty && !findBeginning(s.file, span).isAt(root.Top):
		j.reject(b, "it may lack the rows before revision %d", root.Top.First.Revision)
	case isAhead, j.hasMember(root) && end.matches(b):
		// A fragment has too few entries to show that the tree is as new as the index.
		b.needsWitness = kind == FromDatabase && span.IsFragment && span.Count(entries.Writes, b.index, span.Last()) > 0
		return b
	case kind == FromSnapshot:
		b.needsWitness = true
		return b
	default:
		j.reject(b, "its last rows do not match the entries of the WAL before index %d", root.Index+1)
	}
	return nil
}

// baseEnd is the last rows of a base before any gap.
type baseEnd struct {
	last    pages.Position
	lastPut pages.Row
	recent  []pages.Row // one for each of the last revisions that no compaction has touched
}

func readEnd(b *base) (e baseEnd) {
	for r := range untilGap(b.rows, b.compacted) {
		if r.Revision >= b.compacted && r.Revision != e.last.Revision && len(r.Key) > 0 {
			e.recent = append(e.recent[max(0, len(e.recent)-comparedRevisions):], r)
		}
		if r.IsPut() {
			e.lastPut = r
		}
		e.last = r.Position
	}
	return e
}

// matches reports whether the last entries that a base has applied are those of its last rows. The index alone does not
// show that: a restore starts the indexes again, and a database can lose its last rows but keep its index. Only with a
// checksum is an entry without a row taken for a request that has failed.
func (e baseEnd) matches(b *base) bool {
	span, recent := b.span, e.recent
	if span.Count(entries.Writes, 0, b.index) == 0 {
		return true
	}
	for index := b.index; index >= span.First; index-- {
		if span.At(index).Kind&entries.Writes == 0 {
			continue
		}
		request := span.At(index).Decode()
		if len(e.recent) == 0 && b.kind == FromDatabase { // the compaction has removed the last revision, which was a deletion
			puts, _ := request.ListWrites()
			return len(puts) == 0 && findCompaction(span, index, span.Last(), b.compacted) == b.compacted
		}
		if len(recent) == 0 {
			break
		}
		r := recent[len(recent)-1]
		switch {
		case request.MayWrite(r.Key, r.Value, r.Deleted):
			recent = recent[:len(recent)-1]
		case !b.hasSum, span.MustRaiseRevision(request):
			return false
		}
	}
	index := span.FindPut(e.lastPut.Key, e.lastPut.Value, 0)
	hasAllRows := len(recent) == 0 && index != 0 && index <= b.index
	hasAllEntries := span.Count(entries.Writes, 0, b.index) == len(e.recent)-len(recent) // the WAL begins among these rows
	return b.kind == FromDatabase || hasAllRows || hasAllEntries
}

// beginBase returns all of the snapshot as a base, which the span is to continue at the snapshot's index.
func (s snapshot) beginBase(kind string, span *entries.Span) (*base, baseEnd) {
	root := s.root
	b := &base{kind: kind, title: s.title, rows: s.file.Rows(), compacted: root.Compacted, span: span, index: root.Index, root: root, hasSum: s.hasSum}
	if !root.IsEmpty {
		b.rows = s.file.Rows(root.Top.Walk().Leaves...)
	}
	end := readEnd(b)
	b.revision = max(1, b.compacted, end.last.Revision)
	return b, end
}
