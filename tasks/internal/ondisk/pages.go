package ondisk

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"os"
)

// Tree is the state of a bbolt database after a commit. It is read without the lock.
type Tree struct {
	Commit uint64 // the ID of the transaction

	file              io.ReaderAt
	order             binary.ByteOrder // of the machine that wrote it
	pageSize, largest int64
	root              uint64
}

// ErrMoved is the error of a page that does not have what the page above it says.
var ErrMoved = errors.New("the database changed while it was read")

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
	if t.pageSize = int64(t.order.Uint32(raw[header+8:])); t.order.Uint32(raw[header:]) != Magic || t.pageSize < Block || t.pageSize > 1<<16 || t.pageSize%Block != 0 {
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
	_, err := t.visitPage(t.root, 0, func(name, bucket []byte) bool { all[string(name)] = bucket; return true })
	if err == nil && (all["key"] == nil || all["meta"] == nil) {
		err = ErrMoved
	}
	return all, err
}

// Visit calls visit for the keys of a bucket, from the last to the first, until it returns false.
func (t Tree) Visit(bucket []byte, visit func(key, value []byte) bool) (err error) {
	switch {
	case len(bucket) < header:
		return ErrMoved
	case t.order.Uint64(bucket) == 0: // a small bucket has its only page here
		_, err = t.visitElements(bucket[header:], 0, visit)
	default:
		_, err = t.visitPage(t.order.Uint64(bucket), 0, visit)
	}
	return err
}

func (t Tree) visitPage(id uint64, depth int, visit func(key, value []byte) bool) (more bool, err error) {
	var page []byte
	for size := t.pageSize; size > int64(len(page)); size = t.pageSize * (1 + int64(t.order.Uint32(page[12:]))) {
		if id < 2 || id > 1<<40 || depth > maxDepth || size > t.largest {
			return false, ErrMoved
		}
		page = make([]byte, size)
		switch _, err := t.file.ReadAt(page, int64(id)*t.pageSize); {
		case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF), err == nil && t.order.Uint64(page) != id:
			return false, ErrMoved
		case err != nil:
			return false, err
		}
	}
	return t.visitElements(page, depth, visit)
}

func (t Tree) visitElements(page []byte, depth int, visit func(key, value []byte) bool) (more bool, err error) {
	if len(page) < header {
		return false, ErrMoved
	}
	kind, count := t.order.Uint16(page[8:]), int(t.order.Uint16(page[10:]))
	if (1+count)*header > len(page) || (kind != leafPage && kind != branchPage) {
		return false, ErrMoved
	}
	for more = true; more && count > 0; count-- {
		e := page[count*header:]
		if kind == branchPage {
			more, err = t.visitPage(t.order.Uint64(e[8:]), depth+1, visit)
			continue
		}
		key := uint64(t.order.Uint32(e[4:]))
		value := key + uint64(t.order.Uint32(e[8:]))
		end := value + uint64(t.order.Uint32(e[12:]))
		if end > uint64(len(e)) {
			return false, ErrMoved
		}
		more = visit(e[key:value], e[value:end])
	}
	return more, err
}
