package keysource

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

const testPage = 4096

// makeDatabase returns a database as etcd writes it, and its keys as readFile lists them. With 40 keys, it has a
// branch page, deletions, and a value of several pages.
func makeDatabase(t testing.TB, count int) (content []byte, listed string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{PageSize: testPage, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bolt.Tx) error {
		if _, err := tx.CreateBucket([]byte("meta")); err != nil {
			return err
		}
		keys, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		revision := int64(1)
		put := func(suffix string, kv *mvccpb.KeyValue) {
			entry, _ := proto.Marshal(kv) // it has no field that can be invalid
			name := append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"+suffix...)
			if err := keys.Put(name, entry); err != nil {
				t.Error(err)
			}
		}
		for i := range count {
			name, value := fmt.Appendf(nil, "/k/%02d", i), bytes.Repeat([]byte{'a' + byte(i%26)}, 200)
			if i == 21 {
				value = bytes.Repeat(value, 50)
			}
			revision++
			put("", &mvccpb.KeyValue{Key: name, Value: value, CreateRevision: revision, ModRevision: revision, Version: 1})
			if i%10 != 9 {
				listed += fmt.Sprintf("%s=%s\n", name, value)
				continue
			}
			revision++
			put("t", &mvccpb.KeyValue{Key: name})
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var copied bytes.Buffer
	if err := db.View(func(tx *bolt.Tx) error { _, err := tx.WriteTo(&copied); return err }); err != nil {
		t.Fatal(err)
	}
	return copied.Bytes(), listed
}

// addSum makes a snapshot of a database.
func addSum(database []byte) []byte {
	sum := sha256.Sum256(database)
	return slices.Concat(database, sum[:])
}

// readFile reads a file in all the ways of the command keys, and lists its keys. An error has to name the file.
func readFile(t testing.TB, dir string, content []byte) (listed string, err error) {
	t.Helper()
	path := filepath.Join(dir, "given.db")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	o := Opener{Look: engine.Look{Say: func(string, ...any) {}, Progress: func(int64, int64) {}}}
	defer o.Close()
	ctx := context.Background()
	s, err := o.Open(ctx, Name{Kind: File, Text: path})
	if err != nil {
		if !strings.Contains(err.Error(), path) {
			t.Errorf("the error does not name the file: %v", err)
		}
		return "", err
	}
	var text strings.Builder
	for k, err := range s.Keys(ctx) {
		if err != nil {
			t.Fatalf("the file was accepted, but its keys cannot be read: %v", err)
		}
		fmt.Fprintf(&text, "%s=%s\n", k.Name, k.Value)
	}
	if _, err := s.history.ListDeletions(ctx); err != nil {
		t.Fatalf("the file was accepted, but its deletions cannot be read: %v", err)
	}
	if _, err := s.history.Measure(ctx, 3); err != nil {
		t.Fatalf("the file was accepted, but cannot be measured: %v", err)
	}
	return text.String(), nil
}

func TestIntactFile(t *testing.T) {
	database, want := makeDatabase(t, 40)
	for _, content := range [][]byte{database, addSum(database)} {
		if got, err := readFile(t, t.TempDir(), content); err != nil || got != want {
			t.Errorf("got %d bytes of keys, %v; want %d", len(got), err, len(want))
		}
	}
}

func TestTruncatedFile(t *testing.T) {
	database, _ := makeDatabase(t, 40)
	snapshot, dir := addSum(database), t.TempDir()
	for end := 0; end < len(database); end += dbrows.Sector {
		for _, length := range []int{end, end + 1, end + sha256.Size - 1, end + sha256.Size} {
			_, err := readFile(t, dir, snapshot[:length])
			if text := fmt.Sprint(err); !strings.Contains(text, "is truncated") && !strings.Contains(text, "is empty") {
				t.Errorf("with %d of %d bytes: got %v, want that it is truncated", length, len(snapshot), err)
			}
		}
	}
}

// With a checksum, any damage is an error. Without one, damage inside a name or a value cannot be seen.
func TestFlippedBits(t *testing.T) {
	database, _ := makeDatabase(t, 40)
	sum, dir := addSum(database)[len(database):], t.TempDir()
	random := rand.New(rand.NewPCG(5, 6))
	for page := 0; page < len(database); page += testPage {
		offsets := []int{0, 8, 10, 11, 12, 15, 16, 20, 23, 24, 27, 28, 31} // the header, and the first element
		for range 4 {
			offsets = append(offsets, random.IntN(testPage))
		}
		for _, offset := range offsets {
			damaged := slices.Clone(database)
			damaged[page+offset] ^= 1 << random.IntN(8)
			_, _ = readFile(t, dir, damaged) // either result is right
			if _, err := readFile(t, dir, append(damaged, sum...)); !strings.Contains(fmt.Sprint(err), "damaged") {
				t.Errorf("with a flipped bit in byte %d: got %v, want that it is damaged", page+offset, err)
			}
		}
	}
}

// findPages returns the numbers of the pages that have these flags.
func findPages(t *testing.T, database []byte, flags uint16) (numbers []int) {
	t.Helper()
	for number := range len(database) / testPage {
		page := database[number*testPage:]
		if binary.NativeEndian.Uint64(page) == uint64(number) && binary.NativeEndian.Uint16(page[8:]) == flags {
			numbers = append(numbers, number)
		}
	}
	if len(numbers) == 0 {
		t.Fatalf("the database has no page with the flags %d", flags)
	}
	return numbers
}

const branchFlag, leafFlag = 1, 2

// A page that is lost must not make the list shorter without an error, also if there is no checksum.
func TestZeroedPages(t *testing.T) {
	database, want := makeDatabase(t, 40)
	dir := t.TempDir()
	for _, number := range slices.Concat([]int{0, 1}, findPages(t, database, branchFlag), findPages(t, database, leafFlag)) {
		damaged := slices.Clone(database)
		clear(damaged[number*testPage:][:testPage])
		if got, err := readFile(t, dir, damaged); err == nil && got != want {
			t.Errorf("without page %d: got %d bytes of keys and no error, want %d", number, len(got), len(want))
		}
	}
}

// Each reference of the branch page is turned to each other page, and so also to the branch page itself.
func TestWrongReferences(t *testing.T) {
	database, _ := makeDatabase(t, 40)
	dir, branch := t.TempDir(), findPages(t, database, branchFlag)[0]
	for element := range int(binary.NativeEndian.Uint16(database[branch*testPage+10:])) {
		at := branch*testPage + 16*(1+element) + 8
		for target := range uint64(len(database)/testPage + 2) {
			if target == binary.NativeEndian.Uint64(database[at:]) {
				continue
			}
			damaged := slices.Clone(database)
			binary.NativeEndian.PutUint64(damaged[at:], target)
			for _, content := range [][]byte{damaged, addSum(damaged)} {
				if _, err := readFile(t, dir, content); !strings.Contains(fmt.Sprint(err), "is damaged") {
					t.Errorf("with reference %d to page %d: got %v, want that it is damaged", element, target, err)
				}
			}
		}
	}
}

// FuzzFile overwrites two parts of a database, since a fuzzer would hardly find a valid header by itself.
func FuzzFile(f *testing.F) {
	database, _ := makeDatabase(f, 40)
	for page := 0; page < len(database); page += testPage {
		f.Add(uint32(page+8), []byte{1, 0, 255, 0}, uint32(page+24), []byte{4}, uint16(0))
	}
	f.Add(uint32(0), []byte("PK"), uint32(0), []byte{}, uint16(7))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, at uint32, patch []byte, otherAt uint32, otherPatch []byte, cut uint16) {
		damaged := slices.Clone(database)
		copy(damaged[int(at)%len(damaged):], patch)
		copy(damaged[int(otherAt)%len(damaged):], otherPatch)
		_, _ = readFile(t, dir, damaged[:len(damaged)-int(cut)%len(damaged)]) // either result is right
	})
}
