package keyset

import (
	"bytes"
	"cmp"
	"context"
	"slices"
)

// Usage is what one key, or all keys of a prefix, take in a database. Sizes are bytes of names and values.
type Usage struct {
	Name      []byte
	Keys      int64 // that exist
	Size      int64 // of the keys that exist
	TotalSize int64 // with old revisions and deleted keys, which stay until a compaction
	Writes    int64 // that the history has
	Deletions int64 // that the history has
	Version   int64 // of one key: how often it was written since it was created, also before a compaction
}

// Top is what fills a database. Each list has the greatest first, and equal ones by name.
type Top struct {
	All       Usage
	Prefixes  []Usage // by TotalSize; each ends in a slash
	Largest   []Usage // keys by TotalSize
	Rewritten []Usage // keys by Writes, and then by Version
}

// deepestPrefix is how many slashes a prefix in Top has at most. It bounds the work for a name of many slashes.
const deepestPrefix = 32

// Measure returns what fills the database, with at most limit entries in each list; with all if limit is zero.
// A prefix is left out if a longer one has all its rows. The memory depends on limit, and not on the number of keys.
func (h *History) Measure(ctx context.Context, limit int) (Top, error) {
	m := measurement{
		open:      []openPrefix{{}},
		prefixes:  ranking{limit: limit, compare: compareSizes},
		largest:   ranking{limit: limit, compare: compareSizes},
		rewritten: ranking{limit: limit, compare: compareWrites},
	}
	var key Usage
	for r, err := range h.Rows(ctx) {
		if err != nil {
			return Top{}, err
		}
		if !bytes.Equal(r.Name, key.Name) {
			m.addKey(key)
			key = Usage{Name: r.Name}
		}
		key.addRow(r)
	}
	m.addKey(key)
	m.closePrefixes(nil)
	return Top{All: m.open[0].Usage, Prefixes: m.prefixes.list(), Largest: m.largest.list(), Rewritten: m.rewritten.list()}, nil
}

// addRow adds the next row of one key.
func (u *Usage) addRow(r Row) {
	size := int64(len(r.Name)) + r.Size
	u.TotalSize += size
	if r.Deleted {
		u.Deletions++
		u.Keys, u.Size, u.Version = 0, 0, 0
		return
	}
	u.Writes++
	u.Keys, u.Size, u.Version = 1, size, r.Version
}

func (u *Usage) add(other Usage) {
	u.Keys += other.Keys
	u.Size += other.Size
	u.TotalSize += other.TotalSize
	u.Writes += other.Writes
	u.Deletions += other.Deletions
}

// measurement adds up keys that come sorted by name. So the keys of a prefix follow each other, and only the
// prefixes of the last key need a sum.
type measurement struct {
	open                         []openPrefix // the empty prefix, and then ever longer ones
	prefixes, largest, rewritten ranking
}

// openPrefix is a prefix that may get more keys.
type openPrefix struct {
	Usage
	largestPart int64 // the greatest TotalSize of a longer prefix
}

func (m *measurement) innermost() *openPrefix { return &m.open[len(m.open)-1] }

func (m *measurement) addKey(key Usage) {
	if key.Name == nil {
		return
	}
	m.closePrefixes(key.Name)
	m.openPrefixes(key.Name)
	m.innermost().add(key)
	m.largest.offer(key)
	if key.Writes > 1 || key.Version > 1 {
		m.rewritten.offer(key)
	}
}

// closePrefixes ranks the open prefixes with which a name does not begin.
func (m *measurement) closePrefixes(name []byte) {
	for !bytes.HasPrefix(name, m.innermost().Name) {
		closed := *m.innermost()
		m.open = m.open[:len(m.open)-1]
		parent := m.innermost()
		parent.add(closed.Usage)
		parent.largestPart = max(parent.largestPart, closed.TotalSize)
		if closed.largestPart < closed.TotalSize {
			m.prefixes.offer(closed.Usage)
		}
	}
}

// openPrefixes opens the prefixes of a name that are not open yet.
func (m *measurement) openPrefixes(name []byte) {
	for len(m.open) <= deepestPrefix {
		known := len(m.innermost().Name)
		slash := bytes.IndexByte(name[known:], '/')
		if slash < 0 {
			return
		}
		m.open = append(m.open, openPrefix{Name: name[:known+slash+1]})
	}
}

func compareSizes(a, b Usage) int {
	return cmp.Or(cmp.Compare(b.TotalSize, a.TotalSize), bytes.Compare(a.Name, b.Name))
}

func compareWrites(a, b Usage) int {
	return cmp.Or(cmp.Compare(b.Writes, a.Writes), cmp.Compare(b.Version, a.Version), bytes.Compare(a.Name, b.Name))
}

// ranking keeps the first entries, in the order of compare, of those that it is offered.
type ranking struct {
	limit   int // zero for all
	compare func(a, b Usage) int
	entries []Usage
	isFull  bool // the first limit entries are sorted, and others were dropped
}

func (r *ranking) offer(u Usage) {
	if r.isFull && r.compare(u, r.entries[r.limit-1]) > 0 {
		return
	}
	r.entries = append(r.entries, u)
	if r.limit > 0 && len(r.entries)/2 >= r.limit {
		r.entries, r.isFull = r.list(), true
	}
}

func (r *ranking) list() []Usage {
	slices.SortFunc(r.entries, r.compare)
	if r.limit > 0 && len(r.entries) > r.limit {
		return r.entries[:r.limit]
	}
	return r.entries
}
