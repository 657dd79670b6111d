// Package pages finds the rows, trees and buckets in a damaged database of etcd, without bbolt. Any page may be zeroed,
// or have the content of an earlier commit. It must not know the WAL, nor judge what is complete. Begin reading at Scan.
package pages

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// The layout of a bbolt file. The header of a page has its ID, its kind, the number of its elements, and the number of
// overflow pages, which have no header.
const (
	headerSize   = 16 // also that of an element, and of a bucket
	branchKind   = 0x01
	leafKind     = 0x02
	freelistKind = 0x10
	largestPage  = 1 << 16
	maxDepth     = 16
)

// File is all that can be recognized in a database, including its free pages.
type File struct {
	Nodes []*Node // sorted by First
	Roots []*Root // the newest first
	// Highest is the last revision of any row.
	Highest int64
	// Compacted is the highest revision that a root or a gap inside a page shows to be compacted.
	Compacted int64
	// Blank is the number of pages that are zeroed or cut off.
	Blank int
	// Leases has the entries of all pages with leases, whatever their age, by ID.
	Leases map[int64][]byte

	image    []byte
	order    binary.ByteOrder
	pageSize int
	nodes    map[uint64]*Node
	others   map[uint64][]byte // the pages that have no rows
	unread   int               // how many more elements of others may be read; pages can refer to each other in a circle
}

// Scan reads any bytes. The result refers to image, which must not change.
func Scan(image []byte) *File {
	f := &File{image: image, Leases: map[int64][]byte{}, nodes: map[uint64]*Node{}, others: map[uint64][]byte{}, unread: len(image)}
	f.findLayout()
	var rootIDs []uint64
	zeroed := 0
	for id := 2; id < f.countPages(); {
		body := f.readPage(id)
		if body == nil {
			if isZero(image[id*f.pageSize:][:f.pageSize]) {
				zeroed++
			}
			id++
			continue
		}
		f.Blank = zeroed // bbolt allocates the zeros at the end in advance
		if f.addPage(uint64(id), body) {
			rootIDs = append(rootIDs, uint64(id))
		}
		id += len(body) / f.pageSize
	}
	f.addRoots(rootIDs)
	slices.SortStableFunc(f.Nodes, func(a, b *Node) int { return a.First.Compare(b.First) })
	for _, n := range f.Nodes {
		f.link(n, 0)
	}
	return f
}

func (f *File) countPages() int { return len(f.image) / f.pageSize }

func isZero(b []byte) bool { return len(b) == 0 || (b[0] == 0 && bytes.Equal(b[1:], b[:len(b)-1])) }

// findLayout chooses the page size and byte order with which most pages have their own ID. The meta pages may be lost.
func (f *File) findLayout() {
	most := -1
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		for size := rawformat.Block; size <= largestPage; size *= 2 {
			trial := File{image: f.image, order: order, pageSize: size}
			count := 0
			for id := range trial.countPages() {
				if trial.hasHeader(id) {
					count++
				}
			}
			if count > most {
				most, f.order, f.pageSize = count, order, size
			}
		}
	}
}

func (f *File) hasHeader(id int) bool {
	page := f.image[id*f.pageSize:]
	kind := f.order.Uint16(page[8:])
	return f.order.Uint64(page) == uint64(id) && (kind == branchKind || kind == leafKind || kind == freelistKind)
}

// readPage returns a page with its overflow pages, up to the first that was used for something else; nil if it has no header.
func (f *File) readPage(id int) []byte {
	if !f.hasHeader(id) {
		return nil
	}
	overflow := int64(f.order.Uint32(f.image[id*f.pageSize+12:]))
	end := id + 1
	for int64(end-id) <= overflow && end < f.countPages() && !f.hasHeader(end) {
		end++
	}
	return f.image[id*f.pageSize : end*f.pageSize]
}

// addPage reports whether the page may be the list of all buckets.
func (f *File) addPage(id uint64, body []byte) (mayBeRoot bool) {
	p := f.parse(body, int64(id)*int64(f.pageSize))
	if n := f.addNode(p); n != nil {
		f.nodes[id] = n
		return false
	}
	if !p.isIntact || len(p.elements) == 0 {
		return false
	}
	f.others[id] = body
	f.addLeases(p.elements)
	return string(p.elements[0].key) == firstBucket
}

// page is a parsed branch or leaf.
type page struct {
	body             []byte
	at               int64 // in the file
	isLeaf, isIntact bool
	elements         []element // up to the first that is damaged
}

type element struct {
	key, value []byte
	at         int64 // of the value in the file
	child      uint64
}

// parse requires that keys and values follow each other without a gap, as bbolt writes them.
func (f *File) parse(body []byte, at int64) page {
	p := page{body: body, at: at}
	if len(body) < headerSize {
		return p
	}
	kind, count := f.order.Uint16(body[8:]), int64(f.order.Uint16(body[10:]))
	p.isLeaf = kind == leafKind
	next := (1 + count) * headerSize
	if next > int64(len(body)) || (!p.isLeaf && kind != branchKind) {
		return p
	}
	p.elements = make([]element, 0, count)
	for i := range count {
		offset := (1 + i) * headerSize
		field := func(n int64) int64 { return int64(f.order.Uint32(body[offset+4*n:])) }
		position, keySize, valueSize := field(0), field(1), int64(0)
		if p.isLeaf {
			position, keySize, valueSize = field(1), field(2), field(3)
		}
		value := next + keySize
		if offset+position != next || value+valueSize > int64(len(body)) {
			return p
		}
		p.elements = append(p.elements, element{body[next:value], body[value : value+valueSize], at + value, f.order.Uint64(body[offset+8:])})
		next = value + valueSize
	}
	p.isIntact = true
	return p
}

// meta is a meta page with a correct checksum.
type meta struct{ root, pages, commit uint64 }

// readMetas returns the newest first.
func (f *File) readMetas() (all []meta) {
	for id := range min(2, f.countPages()) {
		b := f.image[id*f.pageSize+headerSize:]
		sum := fnv.New64a()
		sum.Write(b[:56])
		if sum.Sum64() == f.order.Uint64(b[56:]) {
			all = append(all, meta{f.order.Uint64(b[16:]), f.order.Uint64(b[40:]), f.order.Uint64(b[48:])})
		}
	}
	if len(all) == 2 && all[1].commit > all[0].commit {
		slices.Reverse(all)
	}
	return all
}
