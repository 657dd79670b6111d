//go:build !companion

package assemble

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

const databaseTitle = "the member's database"

// mostTrees is how many versions of the tree are examined. Each costs several readings of all rows.
const mostTrees = 4

// snapshot is a Base that was read.
type snapshot struct {
	title  string
	file   *pages.File
	root   *pages.Root
	hasSum bool

	isReceived bool // see Base
}

func (j *job) openSnapshot(ctx context.Context, b Base) error {
	j.say("reading %s", b.Title)
	image, err := j.mapFile(b.Path)
	if err != nil {
		return err
	}
	_, err = dbrows.VerifySum(ctx, rawformat.Image(image), int64(len(image)), b.Title)
	if err != nil && !errors.As(err, new(*dbrows.Damage)) {
		return err
	}
	file := pages.Scan(image)
	root := findIntactRoot(file)
	if err != nil || root == nil {
		j.reject(&base{kind: FromSnapshot, title: b.Title}, "it is damaged, or is not an etcd snapshot")
		return nil
	}
	j.snapshots = append(j.snapshots, snapshot{title: b.Title, file: file, root: root, hasSum: dbrows.HasSum(int64(len(image))), isReceived: b.IsReceived})
	return nil
}

// findIntactRoot returns the root that etcd would use, if its tree has no hole; else nil.
func findIntactRoot(f *pages.File) *pages.Root {
	for _, r := range f.Roots {
		hasTree := r.IsEmpty || (r.Top != nil && r.Top.IsIntact)
		if r.IsCurrent && hasTree && r.Compacted >= f.Compacted {
			return r
		}
	}
	return nil
}

// findOwnSnapshot returns the member's database as it is. It has no root unless it is intact.
func (j *job) findOwnSnapshot() snapshot {
	return snapshot{title: databaseTitle, file: j.file, root: findIntactRoot(j.file)}
}

// listBases yields the bases that a span continues and that pass the audit. Those with checksums come first.
func (j *job) listBases(span *entries.Span) iter.Seq[*base] {
	return func(yield func(*base) bool) {
		offer := func(b *base) (more bool) { return b == nil || !j.passesAudit(b) || yield(b) }
		for _, s := range j.snapshots {
			if !offer(j.joinByIndex(FromSnapshot, s, span)) {
				return
			}
		}
		if !offer(j.beginEmpty(span)) || j.isContradicted {
			return
		}
		hasJoined := false
		for _, top := range j.listTops(span) {
			b := j.joinByContent(top, span)
			hasJoined = hasJoined || b != nil
			if !offer(b) {
				return
			}
		}
		own := j.findOwnSnapshot()
		if own.root != nil && own.root.Index <= span.Last() && !hasJoined {
			offer(j.joinByIndex(FromDatabase, own, span))
		}
	}
}

// beginEmpty returns the base of a WAL that has the cluster's whole history; else nil.
func (j *job) beginEmpty(span *entries.Span) *base {
	if span.First != 1 || j.wal.IsRestored || span.Count(entries.Writes, 0, span.Last()) == 0 {
		return nil
	}
	return &base{kind: FromWAL, title: "an empty database", rows: j.file.Rows(), revision: 1, span: span}
}

func (j *job) passesAudit(b *base) bool {
	j.say("checking %s against the WAL", b.title)
	a := j.audit(b)
	b.leases = a.leases
	// A fragment is too short to show why a key is gone, and an earlier join may replace a garbled value.
	if b.kind == FromDatabase && !b.span.IsFragment && a.isWithinWAL() && a.hasWrongKeys() {
		j.isContradicted = true
	}
	switch {
	case a.mixesCompactions:
		j.reject(b, "it has pages from before and after a compaction")
	case len(a.doubts) > 0:
		j.reject(b, "it has %s (%s)", prose.Count(len(a.doubts), "doubtful key"), strings.Join(slices.Compact(slices.Sorted(maps.Values(a.doubts))), "; "))
	default:
		return true
	}
	return false
}

// findCompacted returns the highest revision at which any page of the member's database may have been compacted.
func (j *job) findCompacted() int64 { return max(j.file.Compacted, j.findLoggedCompaction()) }

// findLoggedCompaction returns the highest revision of the database at which the WAL asks for a compaction.
func (j *job) findLoggedCompaction() (compacted int64) {
	for _, span := range j.wal.Spans {
		compacted = max(compacted, findCompaction(span, 0, span.Last(), j.file.Highest))
	}
	return compacted
}

// findCompaction returns the highest revision up to limit at which some entries ask for a compaction.
func findCompaction(span *entries.Span, after, last uint64, limit int64) (highest int64) {
	for _, e := range span.Select(entries.Compaction, after, last) {
		if revision := e.Decode().Compaction.Revision; revision <= limit {
			highest = max(highest, revision)
		}
	}
	return highest
}

// listTops returns pages that begin with the oldest row, and have no hole up to the compaction.
func (j *job) listTops(span *entries.Span) []*pages.Node {
	beginning, compacted := findBeginning(j.file, span), j.findCompacted()
	fits := func(n *pages.Node) bool {
		return n != nil && beginning.isAt(n) && j.file.Reach(n).Revision >= max(compacted, 1)
	}
	var tops []*pages.Node
	for _, r := range j.file.Roots {
		if r.IsNamed && fits(r.Top) {
			tops = lists.AppendNew(tops, r.Top)
		}
	}
	others := lists.Filter(j.file.Nodes, fits)
	slices.SortStableFunc(others, func(a, b *pages.Node) int { return j.file.Reach(b).Compare(j.file.Reach(a)) })
	tops = lists.AppendNew(tops, others[:min(len(others), mostTrees)]...)
	return tops[:min(len(tops), mostTrees)]
}

// beginning tells the top of a whole tree from a page that has only its later part. After a lost write, a root can
// refer to such a page, and bbolt finds nothing wrong.
type beginning struct {
	file      *pages.File
	oldestRow pages.Position // that is not known to be replaced or deleted
	named     []*pages.Root
}

func findBeginning(f *pages.File, span *entries.Span) beginning {
	b := beginning{file: f, oldestRow: pages.End}
	b.named = lists.Filter(f.Roots, func(r *pages.Root) bool { return r.IsNamed && r.Top != nil })
	latest := newKeyMap[int64]()
	for r := range f.Rows(f.Nodes...) {
		latest.set(r.Key, max(latest.get(r.Key), r.Revision))
	}
	var lastCompaction uint64 // a key that was deleted later still has its row
	for index := range span.Select(entries.Compaction, 0, span.Last()) {
		lastCompaction = index
	}
	traces := span.Trace(lastCompaction)
	for _, n := range f.Nodes {
		if b.oldestRow.Before(n.First) {
			break
		}
		for r := range f.Rows(n) {
			isLive := r.IsPut() && latest.get(r.Key) == r.Revision && !traces.MayDelete(r.Key, r.Value, r.Lease)
			if isLive && r.Position.Before(b.oldestRow) {
				b.oldestRow = r.Position
			}
		}
	}
	return b
}

func (b beginning) isAt(n *pages.Node) bool {
	const fewestChildren = 16 // of a branch that is not the top
	isNamed := slices.ContainsFunc(b.named, func(r *pages.Root) bool { return r.Top.First == n.First })
	switch {
	case n.First == pages.Position{Revision: 2}:
		return true
	case b.oldestRow.Before(n.First): // the key may have been deleted before the WAL begins, but nothing proves that
		return false
	case n.IsLeaf: // the earlier rows may have been in the blank pages
		return isNamed || b.file.Blank == 0
	}
	return isNamed || b.file.Blank < fewestChildren
}

// hasMember reports whether the member that has written the WAL is in a root's member list.
func (j *job) hasMember(root *pages.Root) bool {
	members, _ := root.Read(dbrows.MemberBucket) // it is empty then
	return members[strconv.FormatUint(j.wal.Member, 16)] != nil
}

// upTo yields the rows up to a revision.
func upTo(rows iter.Seq[pages.Row], revision int64) iter.Seq[pages.Row] {
	return func(yield func(pages.Row) bool) {
		for r := range rows {
			if r.Revision > revision || !yield(r) {
				return
			}
		}
	}
}

// gapFinder finds missing rows after the compaction.
type gapFinder struct {
	compacted int64
	previous  pages.Position
}

// add takes the next row, and returns the revisions that lack rows before it.
func (g *gapFinder) add(r pages.Row) (gap Range, found bool) {
	previous := g.previous
	g.previous = r.Position
	previous.Revision = max(previous.Revision, g.compacted, 1)
	if r.Revision <= g.compacted || r.Position.Follows(previous) || len(r.Key) == 0 {
		return gap, false
	}
	gap = Range{min(previous.Revision+1, r.Revision), r.Revision}
	if r.Position.Sub == 0 {
		gap.Last--
	}
	return gap, true
}

// untilGap yields the rows before the first gap.
func untilGap(rows iter.Seq[pages.Row], compacted int64) iter.Seq[pages.Row] {
	return func(yield func(pages.Row) bool) {
		gaps := gapFinder{compacted: compacted}
		for r := range rows {
			_, found := gaps.add(r)
			if found || !yield(r) {
				return
			}
		}
	}
}
