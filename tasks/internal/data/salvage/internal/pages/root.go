package pages

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// firstBucket is the first name in each database that etcd has served from.
const firstBucket = "alarm"

// Bucket is the entries of a small bucket.
type Bucket map[string][]byte

// Number returns an entry of 8 bytes; zero if there is none.
func (b Bucket) Number(name string) uint64 {
	if len(b[name]) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b[name])
}

// Root is the list of buckets after some commit. The pages that it refers to may be from other commits.
type Root struct {
	Index     uint64 // the last entry of the WAL that was applied
	Term      uint64 // of that entry; zero before etcd 3.5
	Compacted int64
	Top       *Node // of the bucket "key"; nil if that is lost or empty
	IsEmpty   bool  // the bucket "key" has no rows
	IsNamed   bool  // a meta page refers to it
	IsCurrent bool  // the newest meta page does

	file    *File
	buckets map[string]element
}

func (f *File) addRoots(ids []uint64) {
	metas := f.readMetas()
	if len(metas) > 0 {
		f.Blank += max(0, int(min(metas[0].pages, math.MaxInt32))-f.countPages())
	}
	for _, id := range ids {
		r := f.readRoot(id)
		if r == nil {
			continue
		}
		named := slices.IndexFunc(metas, func(m meta) bool { return m.root == id })
		r.IsNamed, r.IsCurrent = named >= 0, named == 0
		f.Compacted = max(f.Compacted, r.Compacted)
		if r.IsCurrent { // it stays before others with the same index
			f.Roots = slices.Insert(f.Roots, 0, r)
		} else {
			f.Roots = append(f.Roots, r)
		}
	}
	slices.SortStableFunc(f.Roots, func(a, b *Root) int { return cmp.Compare(b.Index, a.Index) })
}

// readRoot returns nil also for the empty buckets that a failed start of etcd creates.
func (f *File) readRoot(id uint64) *Root {
	const mostBuckets = 64
	elements, ok := f.readElements(f.parseOther(id), 0)
	if !ok || len(elements) > mostBuckets {
		return nil
	}
	r := &Root{file: f, buckets: map[string]element{}}
	for _, e := range elements {
		if len(e.value) < headerSize {
			return nil
		}
		r.buckets[string(e.key)] = e
	}
	meta, _ := r.Read("meta") // without it, there is no index
	r.Index, r.Term = meta.Number("consistent_index"), meta.Number("term")
	r.Compacted = max(dbrows.RevisionOf(meta[dbrows.ScheduledCompaction]), dbrows.RevisionOf(meta[dbrows.FinishedCompaction]))
	keys, hasKeys := r.buckets["key"]
	if !hasKeys || r.Index == 0 {
		return nil
	}
	r.Top = f.nodes[f.order.Uint64(keys.value)]
	if r.IsInline("key") {
		p := r.parseTop("key")
		r.Top, r.IsEmpty = f.addNode(p), p.isIntact && len(p.elements) == 0
	}
	if r.IsInline("lease") {
		f.addLeases(r.parseTop("lease").elements)
	}
	return r
}

// IsInline reports whether a bucket is stored in the root's own page, so that it is of the same commit.
func (r *Root) IsInline(name string) bool {
	e, ok := r.buckets[name]
	return ok && r.file.order.Uint64(e.value) == 0
}

func (r *Root) parseTop(name string) page {
	e := r.buckets[name]
	if r.IsInline(name) {
		return r.file.parse(e.value[headerSize:], e.at+headerSize)
	}
	return r.file.parseOther(r.file.order.Uint64(e.value))
}

func (f *File) parseOther(id uint64) page { return f.parse(f.others[id], int64(id)*int64(f.pageSize)) }

// Read returns a bucket other than "key". The bucket is empty if it is missing or not intact, or if r is nil.
func (r *Root) Read(name string) (b Bucket, isIntact bool) {
	if r == nil {
		return Bucket{}, false
	}
	if _, ok := r.buckets[name]; !ok {
		return Bucket{}, false
	}
	elements, isIntact := r.file.readElements(r.parseTop(name), 0)
	b = Bucket{}
	for _, e := range elements {
		if !belongsTo(name, e) {
			return Bucket{}, false
		}
		b[string(e.key)] = e.value
	}
	return b, isIntact
}

// belongsTo reports whether an element has the form of a bucket's entries.
func belongsTo(bucket string, e element) bool {
	const nameField = 1
	switch bucket {
	case "lease":
		return len(e.key) == 8 && rawformat.ParseMessage(e.value)[nameField].Number == binary.BigEndian.Uint64(e.key)
	case "authUsers", "authRoles":
		return bytes.Equal(rawformat.ParseMessage(e.value)[nameField].Bytes, e.key)
	case "members":
		return bytes.HasPrefix(e.value, []byte(`{"id":`))
	case "members_removed":
		return string(e.value) == "removed"
	}
	return len(e.key) > 0
}

func (f *File) addLeases(elements []element) {
	for _, e := range elements {
		if belongsTo("lease", e) {
			f.Leases[int64(binary.BigEndian.Uint64(e.key))] = e.value
		}
	}
}

// readElements returns the entries below a page that has no rows.
func (f *File) readElements(p page, depth int) (all []element, ok bool) {
	f.unread -= len(p.elements)
	if !p.isIntact || depth > maxDepth || f.unread < 0 {
		return nil, false
	}
	if p.isLeaf {
		return p.elements, true
	}
	for _, e := range p.elements {
		below, ok := f.readElements(f.parseOther(e.child), depth+1)
		isInOrder := len(all) == 0 || bytes.Compare(all[len(all)-1].key, e.key) < 0
		if !ok || !isInOrder || len(below) == 0 || !bytes.Equal(below[0].key, e.key) {
			return nil, false
		}
		all = append(all, below...)
	}
	return all, true
}
