package upgrade

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"reflect"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// database is what the database of a member says about its cluster.
type database struct {
	members        map[string]storedMember // by ID
	removed        map[string]bool         // the IDs of removed members
	storageVersion string                  // such as 3.6.0; "" before 3.6
	downgradeTo    string                  // the target of a downgrade under way, such as 3.5.0; "" if there is none
	authenticates  bool
}

type storedMember struct {
	Name      string // "" if it has not started yet
	IsLearner bool
}

// readDatabase reads the database of a member that may be running. etcd then has it locked, so
// that bbolt cannot open it, and only the few pages that are needed are read.
func readDatabase(ctx context.Context, r conn.Reader, file string) (database, error) {
	buckets, err := readBuckets(hostFile{ctx, r, file}, "members", "members_removed", "meta/storageVersion", "cluster/downgrade", "auth/authEnabled")
	if err != nil {
		return database{}, fmt.Errorf("%s: %w", file, err)
	}
	d := database{members: map[string]storedMember{}, removed: map[string]bool{}, storageVersion: string(buckets["meta"]["storageVersion"])}
	d.authenticates = string(buckets["auth"]["authEnabled"]) == "\x01"
	for id, text := range buckets["members"] {
		var m storedMember
		if err := json.Unmarshal(text, &m); err != nil {
			return d, fmt.Errorf("%s: member %s: %w", file, id, err)
		}
		d.members[id] = m
	}
	for id := range buckets["members_removed"] {
		d.removed[id] = true
	}
	if text := buckets["cluster"]["downgrade"]; text != nil {
		var down struct {
			Target  string `json:"target-version"`
			Enabled bool   `json:"enabled"`
		}
		if err := json.Unmarshal(text, &down); err != nil {
			return d, fmt.Errorf("%s: downgrade: %w", file, err)
		}
		if down.Enabled {
			d.downgradeTo = down.Target
		}
	}
	return d, nil
}

// hostFile reads whole blocks of a file on a host.
type hostFile struct {
	ctx  context.Context
	r    conn.Reader
	path string
}

const block = 4096 // no page of bbolt is smaller

func (f hostFile) ReadAt(p []byte, offset int64) (int, error) {
	// The path is relative because a host's root can be a folder of this machine.
	r, err := f.r.Query(f.ctx, conn.Command{Argv: []string{
		"dd", "if=." + f.path, "bs=" + strconv.Itoa(block), "skip=" + strconv.FormatInt(offset/block, 10), "count=" + strconv.Itoa(len(p)/block), "status=none",
	}})
	switch {
	case err != nil:
		return 0, err
	case r.ExitCode != 0:
		return 0, fmt.Errorf("dd: %s", strings.TrimSpace(string(r.Stderr)))
	}
	n := copy(p, r.Stdout)
	if n < len(p) {
		return n, io.ErrUnexpectedEOF
	}
	return n, nil
}

// contents is the keys and values of some buckets, by the names of the buckets.
type contents map[string]map[string][]byte

// errMoved is the error of a page that does not have what the page above it says.
var errMoved = errors.New("the database changed while it was read")

// readBuckets reads small buckets, or BUCKET/KEY, of a bbolt database that is being written. A commit writes
// changed pages to places that the commit before it does not use, and then a meta page. So
// what was read is right if no commit came meanwhile. If one did, pages may have been written
// anew, and it is read again, until nothing was committed or the same was read twice.
func readBuckets(file io.ReaderAt, names ...string) (contents, error) {
	var last contents
	var err error
	for range 20 {
		var before, after tree
		if before, err = openTree(file); err != nil {
			return nil, err
		}
		var read contents
		if read, err = before.read(names); err != nil && !errors.Is(err, errMoved) {
			return nil, err
		}
		if after, err = openTree(file); err != nil {
			return nil, err
		}
		switch {
		case read == nil && before.txid == after.txid:
			return nil, errors.New("the database is damaged")
		case read != nil && (before.txid == after.txid || reflect.DeepEqual(read, last)):
			return read, nil
		}
		last = read
	}
	return nil, errMoved
}

// tree is the state of a bbolt database after a commit.
type tree struct {
	file     io.ReaderAt
	order    binary.ByteOrder // of the machine that wrote it
	pageSize int
	root     uint64
	txid     uint64
}

// Layout of a bbolt file (go.etcd.io/bbolt/internal/common): the header of a page has its ID,
// flags, number of elements, and number of pages that follow it; a meta page has these fields.
const (
	magic      = 0xED0CDAED
	header     = 16
	branchPage = 0x01
	leafPage   = 0x02
	isBucket   = 0x01
	element    = 16 // its size, in both kinds of pages
)

// openTree reads both meta pages and returns the state of the newer one.
func openTree(file io.ReaderAt) (tree, error) {
	raw := make([]byte, 2*block)
	if _, err := file.ReadAt(raw, 0); err != nil {
		return tree{}, err
	}
	t := tree{file: file, order: binary.LittleEndian}
	if t.order.Uint32(raw[header:]) != magic {
		t.order = binary.BigEndian
	}
	size := t.order.Uint32(raw[header+8:])
	if t.order.Uint32(raw[header:]) != magic || size < block || size > 1<<16 || size%block != 0 {
		return tree{}, errors.New("this is not a database of etcd")
	}
	t.pageSize = int(size)
	second := raw[block:]
	if t.pageSize != block {
		second = make([]byte, block)
		if _, err := file.ReadAt(second, int64(t.pageSize)); err != nil {
			return tree{}, err
		}
	}
	for _, page := range [][]byte{raw, second} {
		meta := page[header:]
		sum := fnv.New64a()
		sum.Write(meta[:56])
		if txid := t.order.Uint64(meta[48:]); t.order.Uint64(meta[56:]) == sum.Sum64() && txid >= t.txid {
			t.txid, t.root = txid, t.order.Uint64(meta[16:])
		}
	}
	if t.root == 0 {
		return tree{}, errors.New("the database is damaged: neither of its meta pages is valid")
	}
	return t, nil
}

// read returns the contents of buckets. A missing bucket is empty.
func (t tree) read(names []string) (contents, error) {
	all := contents{}
	root, err := t.elements(t.root)
	if err != nil {
		return nil, err
	}
	if !root["key"].bucket || !root["meta"].bucket {
		return nil, errMoved
	}
	for _, name := range names {
		name, only, one := strings.Cut(name, "/")
		b, ok := root[name]
		if !ok {
			continue
		}
		if !b.bucket || len(b.value) < 16 {
			return nil, errMoved
		}
		var in map[string]value
		if page := t.order.Uint64(b.value); page != 0 {
			in, err = t.elements(page)
		} else { // a small bucket has its only page here
			in, err = t.parse(b.value[16:], 0)
		}
		if err != nil {
			return nil, err
		}
		all[name] = map[string][]byte{}
		for key, v := range in {
			if !one || key == only {
				all[name][key] = v.value
			}
		}
	}
	return all, nil
}

type value struct {
	bucket bool
	value  []byte
}

// maxDepth and maxPages keep pages with other contents from sending this program in circles.
const (
	maxDepth = 8
	maxPages = 64 // that belong together
)

// elements returns what is in a page, and in those below it.
func (t tree) elements(page uint64) (map[string]value, error) { return t.readPage(page, 0) }

func (t tree) readPage(page uint64, depth int) (map[string]value, error) {
	if page < 2 || page > 1<<40 || depth > maxDepth {
		return nil, errMoved
	}
	raw := make([]byte, t.pageSize)
	offset := int64(page) * int64(t.pageSize)
	_, err := t.file.ReadAt(raw, offset)
	if err == nil && t.order.Uint64(raw) != page {
		err = errMoved
	}
	if more := t.order.Uint32(raw[12:]); err == nil && more > 0 {
		if more > maxPages {
			return nil, errMoved
		}
		raw = make([]byte, t.pageSize*int(more+1))
		_, err = t.file.ReadAt(raw, offset)
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		err = errMoved
	}
	if err != nil {
		return nil, err
	}
	return t.parse(raw, depth)
}

// parse returns the elements of a page, whose pages below it are read.
func (t tree) parse(raw []byte, depth int) (map[string]value, error) {
	if len(raw) < header {
		return nil, errMoved
	}
	kind, count := t.order.Uint16(raw[8:]), int(t.order.Uint16(raw[10:]))
	if header+count*element > len(raw) || kind != leafPage && kind != branchPage {
		return nil, errMoved
	}
	all := map[string]value{}
	for i := range count {
		at := header + i*element
		e := raw[at : at+element]
		if kind == branchPage {
			below, err := t.readPage(t.order.Uint64(e[8:]), depth+1)
			if err != nil {
				return nil, err
			}
			maps.Copy(all, below)
			continue
		}
		key := uint64(at) + uint64(t.order.Uint32(e[4:]))
		data := key + uint64(t.order.Uint32(e[8:]))
		end := data + uint64(t.order.Uint32(e[12:]))
		if end > uint64(len(raw)) {
			return nil, errMoved
		}
		all[string(raw[key:data])] = value{t.order.Uint32(e) == isBucket, raw[data:end]}
	}
	return all, nil
}
