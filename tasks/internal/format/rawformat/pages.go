package rawformat

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
)

// Tree is the state of a bbolt database after a commit. It is read without the lock.
type Tree struct {
	Commit uint64 // the ID of the transaction
	Size   int64  // the bytes up to the end of its last page

	file              io.ReaderAt
	order             binary.ByteOrder // of the machine that wrote it
	pageSize, largest int64
	root              uint64
}

// ErrMoved is the error of a page that does not have what the page above it says.
var ErrMoved = errors.New("the database changed while it was read")

// ErrNoBucket is the error for a bucket that the database does not have.
var ErrNoBucket = errors.New("the bucket is missing")

// Layout of a bbolt file (go.etcd.io/bbolt/internal/common): the header of a page has its ID,
// flags, number of elements, and number of pages that follow it.
const (
	Block      = 4096 // no page is smaller, and only whole blocks are read
	Magic      = 0xED0CDAED
	header     = 16 // its size, also that of a bucket and of an element
	branchPage = 0x01
	leafPage   = 0x02
	maxDepth   = 32 // damaged pages can refer to each other in a circle
)

// HasMagic reports whether a file that begins with these bytes is a database.
func HasMagic(head []byte) bool {
	return len(head) >= header+4 && binary.NativeEndian.Uint32(head[header:]) == Magic
}

// OpenTree reads both meta pages and returns the state of the newer one. largest limits the bytes of a page
// with those that follow it.
func OpenTree(file io.ReaderAt, largest int64) (Tree, error) {
	t := Tree{file: file, order: binary.LittleEndian, largest: largest}
	raw := make([]byte, 2*Block)
	if _, err := file.ReadAt(raw, 0); err != nil {
		return t, err
	}
	if binary.BigEndian.Uint32(raw[header:]) == Magic {
		t.order = binary.BigEndian
	}
	invalid := "the database is damaged: neither of its meta pages is valid"
	if t.pageSize = int64(t.order.Uint32(raw[header+8:])); t.order.Uint32(raw[header:]) != Magic || t.pageSize < Block || t.pageSize > largestPageSize || t.pageSize%Block != 0 {
		t.pageSize, invalid = int64(os.Getpagesize()), "this is not an etcd database"
	}
	if t.pageSize != Block {
		if _, err := file.ReadAt(raw[Block:], t.pageSize); err != nil {
			return t, err
		}
	}
	for _, meta := range [][]byte{raw[header:], raw[Block+header:]} {
		sum := fnv.New64a()
		sum.Write(meta[:56])
		if id := t.order.Uint64(meta[48:]); t.order.Uint64(meta[56:]) == sum.Sum64() && id >= t.Commit {
			t.Commit, t.root = id, t.order.Uint64(meta[16:])
			t.Size = int64(t.order.Uint64(meta[40:])) * t.pageSize
		}
	}
	if t.root == 0 {
		return t, errors.New(invalid)
	}
	return t, nil
}

// ReadBuckets returns the buckets of a database of etcd by their names, for Visit.
func (t Tree) ReadBuckets() (map[string][]byte, error) {
	all := map[string][]byte{}
	w := t.beginWalk(false, func(name, bucket []byte, _ int64) bool { all[string(name)] = bucket; return true })
	_, err := w.visitPage(t.root, 0)
	if err == nil && (all["key"] == nil || all["meta"] == nil) {
		err = ErrMoved
	}
	return all, err
}

// ListBuckets returns the names of all buckets, in their order.
func (t Tree) ListBuckets() (names []string, err error) {
	w := t.beginWalk(true, func(name, _ []byte, _ int64) bool {
		names = append(names, string(name))
		return true
	})
	_, err = w.visitPage(t.root, 0)
	return names, err
}

// Visit calls visit for the keys of a bucket, from the last to the first, until it returns false.
func (t Tree) Visit(bucket []byte, visit func(key, value []byte) bool) error {
	return t.beginWalk(false, func(key, value []byte, _ int64) bool { return visit(key, value) }).visitBucket(bucket, 0)
}

// Scan calls visit for the keys of the bucket with this name, from the first to the last, until it returns false.
// at is the offset of the value in the file. The error is ErrNoBucket if the database has no such bucket.
func (t Tree) Scan(name string, visit func(key, value []byte, at int64) bool) error {
	var bucket []byte
	var bucketAt int64
	find := t.beginWalk(true, func(key, value []byte, at int64) bool {
		if string(key) == name {
			bucket, bucketAt = value, at
		}
		return bucket == nil
	})
	if _, err := find.visitPage(t.root, 0); err != nil {
		return err
	}
	if bucket == nil {
		return ErrNoBucket
	}
	return t.beginWalk(true, visit).visitBucket(bucket, bucketAt)
}

// walk visits the elements below one page.
type walk struct {
	Tree
	isForward bool
	visit     func(key, value []byte, at int64) bool
	unread    int64 // bytes; an intact tree has no page twice, so a walk that needs more has met a circle
}

func (t Tree) beginWalk(isForward bool, visit func(key, value []byte, at int64) bool) *walk {
	return &walk{Tree: t, isForward: isForward, visit: visit, unread: t.Size}
}

// visitBucket takes the value that describes a bucket, and its offset in the file.
func (w *walk) visitBucket(bucket []byte, at int64) (err error) {
	switch {
	case len(bucket) < header:
		return ErrMoved
	case w.order.Uint64(bucket) == 0: // a small bucket has its only page here
		_, err = w.visitElements(bucket[header:], at+header, 0)
	default:
		_, err = w.visitPage(w.order.Uint64(bucket), 0)
	}
	return err
}

func (w *walk) visitPage(id uint64, depth int) (more bool, err error) {
	if id < 2 || id > 1<<40 || depth > maxDepth {
		return false, ErrMoved
	}
	page, err := w.readWholePage(id)
	if err != nil {
		return false, err
	}
	w.unread -= w.measurePage(page)
	if w.unread < 0 {
		return false, ErrMoved
	}
	return w.visitElements(page, int64(id)*w.pageSize, depth)
}

// measurePage returns the bytes of a page with those that follow it.
func (t Tree) measurePage(page []byte) int64 {
	return t.pageSize * (1 + int64(t.order.Uint32(page[12:])))
}

func (w *walk) readWholePage(id uint64) (page []byte, err error) {
	if c, isCondensed := w.file.(*Condensed); isCondensed {
		return c.readPage(id)
	}
	for size := w.pageSize; size > int64(len(page)); size = w.measurePage(page) {
		if size > min(w.largest, w.unread) {
			return nil, ErrMoved
		}
		page, err = w.readPage(int64(id)*w.pageSize, size)
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), err == nil && w.order.Uint64(page) != id:
			return nil, ErrMoved
		case err != nil:
			return nil, err
		}
	}
	return page, nil
}

// locateElement returns where the key and the value of a leaf's element begin, and where the value ends, counted from e.
func (t Tree) locateElement(e []byte) (key, value, end uint64) {
	key = uint64(t.order.Uint32(e[4:]))
	value = key + uint64(t.order.Uint32(e[8:]))
	return key, value, value + uint64(t.order.Uint32(e[12:]))
}

func (w *walk) visitElements(page []byte, at int64, depth int) (more bool, err error) {
	if len(page) < header {
		return false, ErrMoved
	}
	kind, count := w.order.Uint16(page[8:]), int(w.order.Uint16(page[10:]))
	if (1+count)*header > len(page) || (kind != leafPage && kind != branchPage) {
		return false, ErrMoved
	}
	mayBeEmpty := kind == leafPage && depth == 0 // bbolt removes any other page with its last element
	if count == 0 && !mayBeEmpty {
		return false, ErrMoved
	}
	more = true
	for i := 0; more && i < count; i++ {
		offset := (count - i) * header
		if w.isForward {
			offset = (1 + i) * header
		}
		e := page[offset:]
		if kind == branchPage {
			more, err = w.visitPage(w.order.Uint64(e[8:]), depth+1)
			continue
		}
		key, value, end := w.locateElement(e)
		if end > uint64(len(e)) {
			return false, ErrMoved
		}
		more = w.visit(e[key:value], e[value:end], at+int64(offset)+int64(value))
	}
	return more, err
}

// Image is a file in memory, such as a mapped one. A Tree does not copy its pages.
type Image []byte

func (m Image) ReadAt(p []byte, at int64) (int, error) { return bytes.NewReader(m).ReadAt(p, at) }

func (t Tree) readPage(at, size int64) ([]byte, error) {
	if image, ok := t.file.(Image); ok && at+size <= int64(len(image)) {
		return image[at : at+size], nil
	}
	page := make([]byte, size)
	_, err := t.file.ReadAt(page, at)
	return page, err
}
