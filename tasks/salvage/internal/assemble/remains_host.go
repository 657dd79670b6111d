//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/etcdplay/etcdplay/tasks/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/salvage/internal/pages"
)

// remains is the rows of a database that gives no proven base: its best tree, with the holes filled from free pages.
type remains struct {
	file       *pages.File
	span       *entries.Span
	traces     *entries.Traces
	compacted  int64
	inTree     map[*pages.Node]bool
	holes      []pages.Hole
	lastAnchor anchor // zero if there is none
}

// replayRemains returns a partial result. A replay on an incomplete base can go astray, so it takes the earliest join
// whose replay agrees with the surviving rows.
func (j *job) replayRemains(ctx context.Context) (r *result, err error) {
	if j.file.Highest == 0 {
		return nil, j.refuseAsEmpty()
	}
	j.say("collecting the rows that are left")
	m := j.findRemains()
	for _, b := range j.listJoins(m) {
		if r != nil {
			r.close()
		}
		b.leases = j.audit(b).leases
		if r, err = j.replay(ctx, b); err != nil {
			return nil, err
		}
		r.remains = m
		if len(r.differing) == 0 && r.revision >= j.file.Highest {
			break
		}
	}
	return r, nil
}

func (j *job) findRemains() *remains {
	m := &remains{file: j.file, span: &entries.Span{First: 1}, compacted: j.findCompacted(), inTree: map[*pages.Node]bool{}}
	for i, s := range j.wal.Spans {
		if i == 0 || j.findApplied() == 0 || s.First <= j.findApplied()+1 {
			m.span = s
		}
	}
	var lastCompaction uint64
	for index := range m.span.Select(entries.Compaction, 0, m.span.Last()) {
		lastCompaction = index
	}
	m.traces = m.span.Trace(lastCompaction)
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
			if !m.inTree[n] && !m.takes(r) {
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
	anchors := listAnchors(m.rows, span, m.compacted+1)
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
