//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
)

// remains is the rows of a database that gives no proven base: its best tree, with the holes filled from free pages.
type remains struct {
	file       *pages.File
	span       *entries.Span
	traces     *entries.Traces
	compacted  int64
	inTree     map[*pages.Node]bool
	holes      []pages.Hole
	lastAnchor anchor  // zero if there is none
	earlier    *result // a replay whose rows replace those up to its revision; usually nil
}

// replayRemains returns a partial result.
func (j *job) replayRemains(ctx context.Context) (*result, error) {
	if j.file.Highest == 0 {
		return nil, j.refuseAsEmpty()
	}
	j.say("collecting the rows that are left")
	m := j.findRemains()
	return j.replayJoins(ctx, m, j.listJoins(m))
}

// replayJoins takes the earliest join whose replay agrees with the surviving rows, since a replay on an incomplete base
// can go astray.
func (j *job) replayJoins(ctx context.Context, m *remains, joins []*base) (r *result, err error) {
	for _, b := range joins {
		if r != nil {
			r.close()
		}
		b.leases = j.audit(b).leases
		if r, err = j.replay(ctx, b); err != nil {
			return nil, err
		}
		r.remains = m
		switch {
		case len(r.differing) > 0:
		case r.revision >= j.file.Highest:
			return r, nil
		case m.earlier == nil && j.endsEarly(r):
			return j.addLaterRows(ctx, m, r)
		}
	}
	return r, nil
}

// addLaterRows returns a partial result with the rows of an earlier replay, and all that have survived after them. It
// takes over the earlier result.
func (j *job) addLaterRows(ctx context.Context, m *remains, earlier *result) (*result, error) {
	m.earlier, m.compacted = earlier, max(m.compacted, earlier.compacted)
	if m.span.First < earlier.base.span.First {
		m.span = earlier.base.span
	}
	joins := j.listJoins(m)
	if m.span == earlier.base.span { // all its entries are applied
		joins = joins[len(joins)-1:]
		joins[0].index = max(joins[0].index, m.span.Last())
	}
	r, err := j.replayJoins(ctx, m, joins)
	if err != nil {
		earlier.close()
		return nil, err
	}
	r.earlier = earlier
	r.replayed += earlier.replayed
	return r, nil
}

// newRemains returns remains without a tree.
func (j *job) newRemains() *remains {
	m := &remains{file: j.file, span: &entries.Span{First: 1}, compacted: j.findCompacted(), inTree: map[*pages.Node]bool{}}
	for i, s := range j.wal.Spans {
		isReached := j.findApplied() == 0 || s.First <= j.findApplied()+1
		if i == 0 || (isReached && !s.IsFragment) {
			m.span = s
		}
	}
	var lastCompaction uint64
	for index := range m.span.Select(entries.Compaction, 0, m.span.Last()) {
		lastCompaction = index
	}
	m.traces = m.span.Trace(lastCompaction)
	return m
}

func (j *job) findRemains() *remains {
	m := j.newRemains()
	top := slices.MaxFunc(j.file.Nodes, func(a, b *pages.Node) int { return cmp.Compare(a.Count, b.Count) })
	for _, r := range j.file.Roots {
		if r.IsCurrent && r.Top != nil && 2*r.Top.Count > top.Count {
			top = r.Top
		}
	}
	if top.IsLeaf && !top.IsIntact {
		m.holes = []pages.Hole{{Limit: pages.End}}
		return m
	}
	tree := top.Walk()
	for _, leaf := range tree.Leaves {
		m.inTree[leaf] = true
	}
	if !findBeginning(j.file, m.span).isAt(top) {
		m.holes = []pages.Hole{{Limit: top.First}}
	}
	m.holes = append(m.holes, tree.Holes...)
	m.holes = append(m.holes, pages.Hole{From: pages.Position{Revision: top.Last.Revision + 1}, Limit: pages.End})
	return m
}

func (m *remains) isInHole(p pages.Position) bool {
	i := sort.Search(len(m.holes), func(i int) bool { return p.Before(m.holes[i].Limit) })
	return i < len(m.holes) && !p.Before(m.holes[i].From)
}

// takes reports whether a row outside the tree is used. A compaction may have removed such a put together with its deletion.
func (m *remains) takes(r pages.Row) bool {
	if r.Revision > m.compacted || r.Deleted {
		return true
	}
	return m.isInHole(r.Position) && !m.traces.MayDelete(r.Key, r.Value, r.Lease)
}

// rows yields the best copy of each row, in their order.
func (m *remains) rows(yield func(pages.Row) bool) {
	var replayed int64
	if m.earlier != nil {
		replayed = m.earlier.revision
		for r := range m.earlier.rows {
			if !yield(r) {
				return
			}
		}
	}
	var pending []pages.Row // sorted
	flush := func(limit pages.Position) bool {
		for ; len(pending) > 0 && pending[0].Position.Before(limit); pending = pending[1:] {
			if !yield(pending[0]) {
				return false
			}
		}
		return true
	}
	for _, n := range m.file.Nodes {
		if !flush(n.First) {
			return
		}
		for r := range m.file.Rows(n) {
			if r.Revision <= replayed || (!m.inTree[n] && !m.takes(r)) {
				continue
			}
			i, isCopy := slices.BinarySearchFunc(pending, r, func(a, b pages.Row) int { return a.Position.Compare(b.Position) })
			switch {
			case !isCopy:
				pending = slices.Insert(pending, i, r)
			case m.rate(r) > m.rate(pending[i]), m.inTree[n] && m.rate(r) == m.rate(pending[i]):
				pending[i] = r
			}
		}
	}
	flush(pages.End)
}

// rate is higher for a copy that is likelier to be intact.
func (m *remains) rate(r pages.Row) int {
	switch {
	case m.span.FindPut(r.Key, r.Value, 0) != 0:
		return 2
	case r.HasZeroedSector():
		return 0
	}
	return 1
}

// listJoins returns bases that take more and more from the rows, and less from the WAL. The last one has all rows.
func (j *job) listJoins(m *remains) (all []*base) {
	span := m.span
	anchors := j.listAnchors(m.rows, span, m.compacted+1)
	if j.isOutdated(span) {
		anchors = nil
	}
	index := j.findApplied()
	if n := len(anchors); n > 0 {
		for _, a := range slices.Compact([]anchor{anchors[0], anchors[max(0, n-4*comparedRevisions)], anchors[n-1]}) {
			root, _ := j.chooseRoot(span, a.index-1)
			if root == nil && hasAuth(j.findNewestRoot()) {
				continue
			}
			// The compaction sets the revision, also if the rows just before the anchor are lost.
			all = append(all, newBaseAt(m.rows, span, root, a.revision-1, a.revision-1, a.index-1))
		}
		m.lastAnchor = anchors[n-1]
		index = max(index, m.lastAnchor.index)
	}
	isUnjoined := index == 0 || index+1 < span.First
	if isUnjoined {
		index = span.Last()
	} else {
		index = max(index, j.findLastEntry(m))
	}
	root, _ := j.chooseRoot(span, index)
	if root == nil && len(j.file.Roots) > 0 {
		root = j.file.Roots[0]
	}
	revision := max(j.file.Highest, m.compacted)
	last := newBaseAt(m.rows, span, root, revision, revision, index)
	last.isUnjoined = isUnjoined
	return append(all, last)
}

// findLastEntry returns an index after which the span has no entry that the rows include. The index of a root does not
// show that, since newer rows can survive without their root. In doubt, an entry is skipped rather than applied twice.
func (j *job) findLastEntry(m *remains) uint64 {
	span, from, applied := m.span, m.lastAnchor, j.findApplied()
	var last pages.Row
	for r := range m.rows {
		if from.index != 0 && r.Revision > from.revision && lacksPut(span, r) {
			return span.Last()
		}
		last = r
	}
	if from.index != 0 && last.Revision == from.revision {
		return from.index
	}
	var candidates []uint64
	reachable := from.revision // each entry raises the revision by at most one
	for index, e := range span.Select(entries.Writes, from.index, span.Last()) {
		reachable++
		isFarEnough := from.index == 0 || reachable >= last.Revision
		if isFarEnough && e.Decode().MayWrite(last.Key, last.Value, last.Deleted) {
			candidates = append(candidates, index)
		}
	}
	isApplied := (len(candidates) > 0 && candidates[0] <= applied) || span.Count(entries.Writes, 0, applied) == 0
	switch {
	case isApplied && j.isInNewestTree(last):
		return applied
	case len(candidates) > 0:
		return slices.Max(candidates)
	}
	return span.Last()
}

func (j *job) isInNewestTree(r pages.Row) bool {
	roots := j.file.Roots
	return len(roots) > 0 && roots[0].Top != nil && !roots[0].Top.Last.Before(r.Position)
}

// listLost returns the revisions up to the join that may lack rows, in any order.
func (m *remains) listLost(join int64) (lost []Range) {
	for _, h := range m.holes {
		last := h.Limit.Revision
		if h.Limit.Sub == 0 {
			last--
		}
		r := Range{max(h.From.Revision, 2), min(last, m.compacted)}
		if r.First <= r.Last {
			lost = append(lost, r)
		}
	}
	gaps := gapFinder{compacted: m.compacted}
	for r := range upTo(m.rows, join+1) {
		gap, found := gaps.add(r)
		if found && gap.First <= join {
			lost = append(lost, Range{gap.First, min(gap.Last, join)})
		}
	}
	return lost
}
