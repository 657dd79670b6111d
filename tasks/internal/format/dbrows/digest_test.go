package dbrows

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// writeChurned returns the pages of a database that has a row for each of the values. Other rows come and go in between,
// so that it has free pages with outdated rows, and pages that were used again.
func writeChurned(t testing.TB, random *rand.Rand, values [][]byte) []byte {
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	put := func(keys *bbolt.Bucket, i int, position int64, value []byte) error {
		entry, err := proto.Marshal(&mvccpb.KeyValue{Key: fmt.Appendf(nil, "key/%05d", i), Value: value, ModRevision: int64(i + 2)})
		return errors.Join(err, keys.Put(AppendRowName(nil, int64(i+2), position), entry))
	}
	var passing []int
	for first := 0; first == 0 || first < len(values)+50; first += 50 {
		err = errors.Join(err, db.Update(func(tx *bbolt.Tx) error {
			keys, errKeys := tx.CreateBucketIfNotExists([]byte(KeyBucket))
			_, errMeta := tx.CreateBucketIfNotExists([]byte(MetaBucket))
			errs := []error{errKeys, errMeta}
			for _, i := range passing {
				errs = append(errs, keys.Delete(AppendRowName(nil, int64(i+2), 1)))
			}
			passing = nil
			for i := first; i < min(first+50, len(values)); i++ {
				errs = append(errs, put(keys, i, 0, values[i]))
				if random.IntN(3) == 0 {
					passing, errs = append(passing, i), append(errs, put(keys, i, 1, make([]byte, random.IntN(30_000))))
				}
			}
			return errors.Join(errs...)
		}))
	}
	var pages bytes.Buffer
	err = errors.Join(err, db.View(func(tx *bbolt.Tx) error {
		_, err := tx.WriteTo(&pages)
		return err
	}))
	if err != nil {
		t.Fatal(err)
	}
	return pages.Bytes()
}

func drawValues(random *rand.Rand, count int) (values [][]byte) {
	for i := range count {
		length := random.IntN([]int{3, 100, 5000, 20_000}[random.IntN(4)])
		if i == 100 {
			length = 3 << 20 // longer than the part of the stream that is usually in memory
		}
		values = append(values, bytes.Repeat([]byte{byte(i)}, length))
	}
	return values
}

func withSum(pages []byte) []byte {
	sum := sha256.Sum256(pages)
	return slices.Concat(pages, sum[:])
}

func digestOf(t testing.TB, snapshot []byte, revision int64) *Digest {
	scratch, err := os.Create(filepath.Join(t.TempDir(), "scratch"))
	if err != nil {
		t.Fatal(err)
	}
	defer scratch.Close()
	c, err := Condense(bytes.NewReader(snapshot), scratch)
	if err != nil {
		t.Fatal(err)
	}
	d, err := c.Digest(t.Context(), revision)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestDigestIgnoresTheLayoutAndFindsEachValue(t *testing.T) {
	for seed, count := range []int{0, 1, 5, 40, 3000} {
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		values, revision := drawValues(random, count), int64(count+1)
		first := digestOf(t, withSum(writeChurned(t, random, values)), revision)
		second := digestOf(t, withSum(writeChurned(t, random, append(values, []byte("later")))), revision)
		if first.Damage != nil || first.Sum(0) != second.Sum(0) || len(ListDifferences(first, second)) > 0 {
			t.Fatalf("%d rows: got the damage %v, and the differences %q", count, first.Damage, ListDifferences(first, second))
		}
		if count == 0 {
			continue
		}
		odd := random.IntN(count)
		values[odd] = append(values[odd], 0)
		third := digestOf(t, withSum(writeChurned(t, random, values)), revision)
		ranges, key := ListDifferences(first, third), fmt.Sprintf("key/%05d", odd)
		hasKey := len(ranges) == 1 && string(ranges[0].From) <= key && (ranges[0].End == nil || key < string(ranges[0].End))
		if first.Sum(0) == third.Sum(0) || !hasKey || (count > 1000 && ranges[0].From == nil && ranges[0].End == nil) {
			t.Errorf("%d rows: got the differences %q, want a part with %s", count, ranges, key)
		}
	}
}

// The bytes are changed where pages have their headers and their elements.
func TestCondensedHasTheVerdictOfTheFile(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	intact, damaged := writeChurned(t, random, drawValues(random, 60)), 0
	for range 400 {
		pages := slices.Clone(intact)
		for range 4 {
			pages[random.IntN(len(pages)/4096)*4096+random.IntN(120)] ^= 1 << random.IntN(8)
		}
		snapshot := withSum(pages)
		db, err := Open(bytes.NewReader(snapshot), int64(len(snapshot)), "the snapshot")
		var want Report
		if err == nil {
			want, err = db.Check(t.Context(), io.Discard, func(Row) error { return nil })
		}
		damage, isDamaged := errors.AsType[*Damage](err)
		got := digestOf(t, snapshot, 100)
		if !reflect.DeepEqual(got.Damage, damage) || (!isDamaged && !reflect.DeepEqual(got.Report, want)) {
			t.Fatalf("got %v and %+v, want %v and %+v", got.Damage, got.Report, err, want)
		}
		if isDamaged {
			damaged++
		}
	}
	if damaged < 40 || damaged > 360 {
		t.Errorf("%d of 400 files were damaged, so one of the verdicts was hardly tried", damaged)
	}
}

func TestDamagedTransferIsNoVerdict(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 3))
	snapshot := withSum(writeChurned(t, random, drawValues(random, 20)))
	scratch, err := os.Create(filepath.Join(t.TempDir(), "scratch"))
	if err != nil {
		t.Fatal(err)
	}
	defer scratch.Close()
	for _, length := range []int{0, 100, len(snapshot) / 2, len(snapshot) - 1} {
		if _, err := Condense(bytes.NewReader(snapshot[:length]), scratch); !errors.Is(err, ErrTransfer) {
			t.Errorf("after %d bytes: got %v", length, err)
		}
	}
}

func BenchmarkDigest(b *testing.B) {
	values := slices.Repeat([][]byte{make([]byte, 4000)}, 20_000)
	snapshot := withSum(writeChurned(b, rand.New(rand.NewPCG(1, 4)), values))
	b.SetBytes(int64(len(snapshot)))
	for b.Loop() {
		digestOf(b, snapshot, 30_000)
	}
}
