package pages

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

const sampleRows = 40

// makeImage returns a database with overflow pages, and with the free pages of earlier commits.
func makeImage(t testing.TB, pageSize int) []byte {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageSize, NoSync: true, NoGrowSync: true})
	must(err)
	defer db.Close()
	put := func(bucket string, key, value []byte) {
		must(db.Update(func(tx *bbolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			must(err)
			return b.Put(key, value)
		}))
	}
	put(firstBucket, []byte("any"), nil)
	for i := range sampleRows {
		revision := byte(2 + i)
		entry := protowire.AppendString([]byte{0x0a}, fmt.Sprint("key", i))
		entry = protowire.AppendBytes(append(entry, 0x10, revision, 0x18, revision, 0x20, 1, 0x2a), bytes.Repeat([]byte("v"), 1+i*i))
		put("key", dbrows.AppendRowName(nil, int64(revision), 0), entry)
		put("meta", []byte("consistent_index"), binary.BigEndian.AppendUint64(nil, uint64(revision)))
	}
	image, err := os.ReadFile(path)
	must(err)
	return image
}

func TestScanWithoutMetaPages(t *testing.T) {
	for _, size := range []int{4096, 16384} {
		image := makeImage(t, size)
		clear(image[:2*size])
		root := Scan(image).Roots[0]
		if !root.Top.IsIntact || root.Top.Count != sampleRows || root.Index != sampleRows+1 || root.IsNamed {
			t.Errorf("pages of %d bytes: got %d rows at index %d", size, root.Top.Count, root.Index)
		}
	}
}

func TestOtherLeafIsHole(t *testing.T) {
	image := makeImage(t, 4096)
	leaves := Scan(image).Roots[0].Top.Walk().Leaves
	copy(leaves[1].body[8:], leaves[0].body[8:])
	top := Scan(image).Roots[0].Top
	got, want := top.Walk().Holes, []Hole{{leaves[1].First, leaves[2].First}}
	if top.IsIntact || !slices.Equal(got, want) {
		t.Errorf("got the holes %v, want %v", got, want)
	}
}

// FuzzScan edits a database. Each four bytes of edits set a byte, mostly in a page's elements, or copy a page.
func FuzzScan(f *testing.F) {
	const size = 4096
	sample := makeImage(f, size)
	f.Add([]byte{0, 2, 10, 255, 1, 3, 4, 0, 2, 5, 24, 5}, []byte("tail"), uint16(0))
	f.Fuzz(func(t *testing.T, edits, tail []byte, cut uint16) {
		image := bytes.Clone(sample)
		page := func(n byte) []byte { return image[int(n)%(len(image)/size)*size:][:size] }
		for e := edits; len(e) >= 4; e = e[4:] {
			switch e[0] % 4 {
			case 0:
				page(e[1])[int(e[0]>>4)<<8|int(e[2])] = e[3]
			case 1:
				copy(page(e[1])[8:], page(e[2])[8:])
			default:
				page(e[1])[e[2]] = e[3]
			}
		}
		image = append(image[:max(0, len(image)-2*int(cut))], tail...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		file := Scan(image)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > uint64(1<<20+200*len(image)) {
			t.Errorf("%d bytes were allocated for a file of %d", used, len(image))
		}
		for _, r := range file.Roots {
			r.Read("lease")
		}
		for _, n := range file.Nodes {
			for _, leaves := range [][]*Node{file.Prefix(n), n.Walk().Leaves} {
				var previous Position
				for r := range file.Rows(leaves...) {
					if !previous.Before(r.Position) {
						t.Fatalf("row %v follows %v", r.Position, previous)
					}
					previous = r.Position
				}
			}
		}
	})
}
