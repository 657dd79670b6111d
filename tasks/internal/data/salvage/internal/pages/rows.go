package pages

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Position is where a row is in the history: its revision, and its number within that revision.
type Position struct{ Revision, Sub int64 }

// End is after all rows.
var End = Position{Revision: math.MaxInt64}

// Compare orders positions as cmp.Compare does.
func (p Position) Compare(q Position) int {
	return cmp.Or(cmp.Compare(p.Revision, q.Revision), cmp.Compare(p.Sub, q.Sub))
}

// Before reports whether p is earlier than q.
func (p Position) Before(q Position) bool { return p.Compare(q) < 0 }

// Follows reports whether p can be the next row that etcd has written after q.
func (p Position) Follows(q Position) bool {
	return p == Position{q.Revision, q.Sub + 1} || p == Position{q.Revision + 1, 0}
}

func parsePosition(name []byte) (p Position, ok bool) {
	const putLength = 17
	if len(name) != putLength && !dbrows.IsDeletion(name) {
		return p, false
	}
	p = Position{dbrows.RevisionOf(name), int64(binary.BigEndian.Uint64(name[9:]))}
	return p, name[8] == '_' && p.Revision > 0 && p.Sub >= 0 && p.Sub <= math.MaxUint32
}

// Row is a put or a deletion. Its slices are parts of the file.
type Row struct {
	dbrows.Row
	Position    Position
	Name, Entry []byte // as the bucket has them
	Overflows   bool   // it reaches into a page without a header, whose loss may leave no trace
}

// IsPut is false for a deletion, and for the row by which a restore raises the revision.
func (r Row) IsPut() bool { return !r.Deleted && len(r.Key) > 0 }

// HasZeroedSector reports whether the value has zeros from the beginning of a disk sector to its end, or to the value's end.
func (r Row) HasZeroedSector() bool {
	const fewest = 16 // many values end with some zeros
	for at := int(-r.ValueAt & (dbrows.Sector - 1)); at+fewest <= len(r.Value); at += dbrows.Sector {
		if isZero(r.Value[at:min(at+dbrows.Sector, len(r.Value))]) {
			return true
		}
	}
	return false
}

// ParseRow reads an entry of the bucket "key" that is at an offset of its file.
func ParseRow(name, entry []byte, at int64) (r Row, ok bool) {
	r = Row{Name: name, Entry: entry}
	if r.Position, ok = parsePosition(name); ok {
		r.Row, ok = dbrows.ParseStrictRow(name, entry, at)
	}
	return r, ok
}

// Rows yields the readable rows of the leaves among nodes.
func (f *File) Rows(nodes ...*Node) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		for _, n := range nodes {
			if n.IsLeaf && !f.yieldRows(f.parse(n.body, n.at), yield) {
				return
			}
		}
	}
}

func (f *File) yieldRows(p page, yield func(Row) bool) bool {
	var previous Position
	for _, e := range p.elements {
		r, ok := ParseRow(e.key, e.value, e.at)
		if !ok || !previous.Before(r.Position) {
			continue
		}
		previous = r.Position
		r.Overflows = e.at+int64(len(e.value)) > p.at+int64(f.pageSize)
		if !yield(r) {
			return false
		}
	}
	return true
}
