package dbrows

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
)

func TestHasher(t *testing.T) {
	pages := bytes.Repeat([]byte("abcdefg"), Sector)
	sum := sha256.Sum256(pages)
	file, stated := append(pages, sum[:]...), fmt.Sprintf("%x", sum)
	want := Sums{File: fmt.Sprintf("%x", sha256.Sum256(file)), Stated: stated, Pages: stated}
	for length := 1; length < 3*SumSize; length++ {
		h := NewHasher()
		for part := range slices.Chunk(file, length) {
			h.Add(part)
		}
		if got := h.Finish(); got != want {
			t.Errorf("in parts of %d bytes: got %v, want %v", length, got, want)
		}
	}
}

func TestRevisions(t *testing.T) {
	for _, c := range []struct {
		row, scheduled, finished int64
		want                     Revisions
	}{
		{0, 0, 0, Revisions{0, 1}},
		{9, 5, 5, Revisions{5, 9}},
		{4, 7, 5, Revisions{7, 7}},
		{4, 0, 5, Revisions{5, 5}},
	} {
		path := filepath.Join(t.TempDir(), "db")
		db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
		if err != nil {
			t.Fatal(err)
		}
		put := func(bucket string, name []byte, revision int64) error {
			return db.Update(func(tx *bbolt.Tx) error {
				b, err := tx.CreateBucketIfNotExists([]byte(bucket))
				if err != nil || revision == 0 {
					return err
				}
				return b.Put(name, AppendRowName(nil, revision, 0))
			})
		}
		err = errors.Join(
			put(KeyBucket, AppendRowName(nil, c.row, 0), c.row),
			put(MetaBucket, []byte(ScheduledCompaction), c.scheduled),
			put(MetaBucket, []byte(FinishedCompaction), c.finished),
			db.Close(),
		)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := ReadFileRevisions(path); err != nil || got != c.want {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}
