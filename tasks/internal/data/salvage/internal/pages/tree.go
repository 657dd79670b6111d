package pages

import (
	"slices"
)

// Node is a page that belongs to the tree of the bucket "key", or did so after an earlier commit.
type Node struct {
	First, Last Position
	Count       int // of the rows in it or below it
	IsLeaf      bool
	IsIntact    bool // no row or page below it is unreadable

	isLinked bool
	height   int // zero for a leaf
	body     []byte
	at       int64
	children []child
	prefix   *prefix
}

type child struct {
	first Position
	id    uint64
	node  *Node // nil if that page has something else
}

// addNode returns nil for a page that has no revisions.
func (f *File) addNode(p page) *Node {
	read := readBranch
	if p.isLeaf {
		read = f.readLeaf
	}
	n := read(p)
	if n != nil {
		f.Nodes = append(f.Nodes, n)
	}
	return n
}

func (f *File) readLeaf(p page) *Node {
	n := &Node{IsLeaf: true, isLinked: true, body: p.body, at: p.at}
	var missing int64
	f.yieldRows(p, func(r Row) bool {
		if n.Count == 0 {
			n.First = r.Position
		} else if !r.Position.Follows(n.Last) {
			missing = r.Revision - 1
		}
		n.Last = r.Position
		n.Count++
		return true
	})
	if n.Count == 0 {
		return nil
	}
	n.IsIntact = p.isIntact && n.Count == len(p.elements)
	f.Highest = max(f.Highest, n.Last.Revision)
	if n.IsIntact {
		f.Compacted = max(f.Compacted, missing)
	}
	return n
}

func readBranch(p page) *Node {
	if !p.isIntact || len(p.elements) == 0 {
		return nil
	}
	n := &Node{}
	for _, e := range p.elements {
		first, ok := parsePosition(e.key)
		if !ok || !n.Last.Before(first) {
			return nil
		}
		n.children = append(n.children, child{first: first, id: e.child})
		n.Last = first
	}
	n.First = n.children[0].first
	return n
}

// limitOf returns the position before which a child has to end.
func (n *Node) limitOf(i int, outer Position) Position {
	if i+1 < len(n.children) {
		return n.children[i+1].first
	}
	return outer
}

// link accepts a child only if it begins exactly at its key, ends before the next, and is as high as most of the others.
func (f *File) link(n *Node, depth int) {
	if n.isLinked || depth > maxDepth {
		return
	}
	n.isLinked = true
	n.height = maxDepth // so no page below accepts n as its child
	var heights [maxDepth]int
	for i, c := range n.children {
		found, limit := f.nodes[c.id], n.limitOf(i, End)
		if found == nil || found.First != c.first || !found.Last.Before(limit) {
			continue
		}
		f.link(found, depth+1)
		isUsable := found.isLinked && found.height < maxDepth && (found.IsIntact || !found.IsLeaf)
		if isUsable && found.Last.Before(limit) {
			n.children[i].node = found
			heights[found.height]++
		}
	}
	usual := 0
	for height, count := range heights {
		if count > 0 && count >= heights[usual] {
			usual = height
		}
	}
	n.height, n.IsIntact = usual+1, true
	for i, c := range n.children {
		if c.node == nil || c.node.height != usual {
			n.children[i].node, n.IsIntact = nil, false
			continue
		}
		n.IsIntact = n.IsIntact && c.node.IsIntact
		n.Count += c.node.Count
		if n.Last.Before(c.node.Last) {
			n.Last = c.node.Last
		}
	}
}

// Hole is where a tree lacks a page: from From on, and before Limit.
type Hole struct{ From, Limit Position }

// Tree is the leaves below a node, and the holes between them, both in their order.
type Tree struct {
	Leaves []*Node
	Holes  []Hole
}

// Walk returns the tree below n.
func (n *Node) Walk() (t Tree) {
	t.add(n, End)
	return t
}

func (t *Tree) add(n *Node, limit Position) {
	if n.IsLeaf {
		t.Leaves = append(t.Leaves, n)
	}
	for i, c := range n.children {
		if c.node == nil {
			t.Holes = append(t.Holes, Hole{c.first, n.limitOf(i, limit)})
		} else {
			t.add(c.node, n.limitOf(i, limit))
		}
	}
}

// prefix is the beginning of a branch that has no hole: some intact children, and then the prefix of one more node.
type prefix struct {
	intact []child
	rest   *Node // may be nil
	reach  Position
}

// Prefix returns the leaves below n up to the first hole. Each commit rewrites the pages at a tree's end, so the last
// page on each level may be replaced by another version that begins with the same row and reaches further.
func (f *File) Prefix(n *Node) []*Node {
	var t Tree
	for ; n != nil && !n.IsLeaf; n = n.prefix.rest {
		for _, c := range f.findPrefix(n).intact {
			t.add(c.node, End)
		}
	}
	if n != nil && n.IsIntact {
		t.add(n, End)
	}
	return t.Leaves
}

// Reach returns the last position in the Prefix of n; zero if that is empty.
func (f *File) Reach(n *Node) Position {
	switch {
	case !n.IsLeaf:
		return f.findPrefix(n).reach
	case n.IsIntact:
		return n.Last
	}
	return Position{}
}

func (f *File) findPrefix(n *Node) *prefix {
	if n.prefix != nil {
		return n.prefix
	}
	p := &prefix{}
	for i, c := range n.children[:len(n.children)-1] {
		if c.node == nil || !c.node.IsIntact {
			break
		}
		p.intact, p.reach = n.children[:i+1], c.node.Last
	}
	consider := func(version *Node) {
		if version != nil && version.height < n.height && p.reach.Before(f.Reach(version)) {
			p.rest, p.reach = version, f.Reach(version)
		}
	}
	next := n.children[len(p.intact)]
	consider(next.node)
	i, _ := slices.BinarySearchFunc(f.Nodes, next.first, func(n *Node, first Position) int { return n.First.Compare(first) })
	for ; i < len(f.Nodes) && f.Nodes[i].First == next.first; i++ {
		consider(f.Nodes[i])
	}
	n.prefix = p
	return p
}
