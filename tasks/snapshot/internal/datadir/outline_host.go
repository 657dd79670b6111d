//go:build !companion

package datadir

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/dbfile"
)

// An etcd that waits for a quorum answers nobody, and has its database locked, so that bbolt does not
// open it. What says whether that member is of use is in a few pages, which are read here without the
// lock. bbolt never changes a page that its newest two transactions refer to, and without a quorum
// there are no others. The layout is that of version 2 of bbolt's files.

// Sizes and flags of bbolt's pages.
const (
	pageHeader   = 16
	pageElement  = 16
	bucketHeader = 16
	branchPage   = 0x01
	leafPage     = 0x02
	maxDepth     = 32       // damaged pages can refer to each other in a circle
	maxPageBytes = 64 << 20 // with its overflow pages
)

var errPages = errors.New("the pages are damaged, or were changed while they were read")

// ReadOutline reads revision and members of a database. It returns nil if that is not possible.
func ReadOutline(file string) (o *Outline) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close() // nothing was written
	defer func() {
		if recover() != nil { // errPages, or a position beyond the end of a page
			o = nil
		}
	}()
	db, root := openPages(f)
	buckets := map[string][]byte{}
	db.visitLeaves(root, 0, func(name, value []byte) bool { buckets[string(name)] = value; return true })
	o = &Outline{Revision: 1} // of a database without keys
	db.visitBucket(buckets["key"], func(revision, value []byte) bool {
		o.Revision = max(o.Revision, int64(binary.BigEndian.Uint64(revision)))
		var kv mvccpb.KeyValue
		if mvcc.IsTombstone(revision) {
			return true
		}
		if len(value) > 0 && proto.Unmarshal(value, &kv) == nil { // a raised revision has an empty entry
			o.LastPut = &etcd.Write{Key: kv.Key, Revision: kv.ModRevision, Sum: etcd.SumValue(kv.Value)}
		}
		return false
	})
	db.visitBucket(buckets["meta"], func(name, value []byte) bool {
		switch string(name) {
		case "consistent_index":
			o.Applied = binary.BigEndian.Uint64(value)
		case "finishedCompactRev": // a compaction can drop the last revision
			o.Revision = max(o.Revision, int64(binary.BigEndian.Uint64(value)))
		}
		return true
	})
	db.visitBucket(buckets["cluster"], func(name, value []byte) bool {
		if string(name) == "clusterVersion" {
			o.Version = string(value)
		}
		return true
	})
	if alarms := buckets["alarm"]; alarms != nil {
		db.visitBucket(alarms, func(_, _ []byte) bool { o.HasAlarm = true; return false })
	}
	db.visitBucket(buckets["members"], func(id, value []byte) bool {
		var m OutlineMember
		if json.Unmarshal(value, &m) != nil {
			panic(errPages)
		}
		m.ID = string(id)
		o.Members = slices.Insert(o.Members, 0, m)
		return true
	})
	return o
}

// pages reads the pages of a file of bbolt. Its methods panic if they are damaged.
type pages struct {
	file *os.File
	size int64 // of a page
}

// openPages returns the pages, and the root page of the newest transaction.
func openPages(f *os.File) (p pages, root []byte) {
	const metaSize = pageHeader + 64
	p = pages{file: f, size: int64(os.Getpagesize())}
	var newest []byte
	for i := range int64(2) {
		meta := p.readAt(i*p.size, metaSize)[pageHeader:]
		if binary.NativeEndian.Uint32(meta) != dbfile.BoltMagic {
			continue
		}
		p.size = int64(binary.NativeEndian.Uint32(meta[8:]))
		if newest == nil || binary.NativeEndian.Uint64(meta[48:]) > binary.NativeEndian.Uint64(newest[48:]) {
			newest = meta
		}
	}
	return p, p.readPage(binary.NativeEndian.Uint64(newest[16:]))
}

func (p pages) readAt(offset, size int64) []byte {
	if size > maxPageBytes {
		panic(errPages)
	}
	b := make([]byte, size)
	if _, err := p.file.ReadAt(b, offset); err != nil {
		panic(errPages)
	}
	return b
}

// readPage returns a page with its overflow pages.
func (p pages) readPage(id uint64) []byte {
	head := p.readAt(int64(id)*p.size, pageHeader)
	if binary.NativeEndian.Uint64(head) != id {
		panic(errPages)
	}
	return p.readAt(int64(id)*p.size, (1+int64(binary.NativeEndian.Uint32(head[12:])))*p.size)
}

// visitBucket is visitLeaves for a bucket, given as its value in the root bucket.
func (p pages) visitBucket(bucket []byte, visit func(key, value []byte) bool) {
	page := bucket[bucketHeader:] // a small bucket has its page in its value
	if id := binary.NativeEndian.Uint64(bucket); id != 0 {
		page = p.readPage(id)
	}
	p.visitLeaves(page, 0, visit)
}

// visitLeaves calls visit for the keys below a page, from the last to the first, until it returns false.
func (p pages) visitLeaves(page []byte, depth int, visit func(key, value []byte) bool) bool {
	kind := binary.NativeEndian.Uint16(page[8:])
	if depth > maxDepth || kind != branchPage && kind != leafPage {
		panic(errPages)
	}
	for i := int(binary.NativeEndian.Uint16(page[10:])) - 1; i >= 0; i-- {
		e, more := page[pageHeader+i*pageElement:], true
		if kind == branchPage {
			more = p.visitLeaves(p.readPage(binary.NativeEndian.Uint64(e[8:])), depth+1, visit)
		} else {
			at, key, value := binary.NativeEndian.Uint32(e[4:]), binary.NativeEndian.Uint32(e[8:]), binary.NativeEndian.Uint32(e[12:])
			more = visit(e[at:at+key], e[at+key:at+key+value])
		}
		if !more {
			return false
		}
	}
	return true
}
