//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"os"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// transactionBytes is how much is written at once, and held in memory until then.
const transactionBytes = 8 << 20

// writeDatabase adds rows and entries to a database, which it creates if necessary. It returns the size of its pages.
// The same content gives the same bytes.
func writeDatabase(ctx context.Context, path string, rows iter.Seq[pages.Row], others buckets) (size int64, err error) {
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true})
	if err != nil {
		return 0, err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	var batch [][2][]byte
	flush := func(name string) error {
		err := db.Update(func(tx *bbolt.Tx) error { return putAll(tx, name, batch) })
		batch = batch[:0]
		return cmp.Or(err, ctx.Err())
	}
	pending := 0
	for r := range rows {
		const overhead = 128 // of an element in memory
		batch = append(batch, [2][]byte{r.Name, r.Entry})
		pending += overhead + len(r.Entry)
		if pending < transactionBytes {
			continue
		}
		pending = 0
		if err := flush(dbrows.KeyBucket); err != nil {
			return 0, err
		}
	}
	if err := flush(dbrows.KeyBucket); err != nil {
		return 0, err
	}
	for _, name := range slices.Sorted(maps.Keys(others)) {
		for _, key := range slices.Sorted(maps.Keys(others[name])) {
			batch = append(batch, [2][]byte{[]byte(key), others[name][key]})
		}
		if err := flush(name); err != nil {
			return 0, err
		}
	}
	err = db.View(func(tx *bbolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}

func putAll(tx *bbolt.Tx, name string, pairs [][2][]byte) error {
	bucket, err := tx.CreateBucketIfNotExists([]byte(name))
	if err != nil {
		return err
	}
	bucket.FillPercent = 1
	for _, pair := range pairs {
		if err := bucket.Put(pair[0], pair[1]); err != nil {
			return err
		}
	}
	return nil
}

// writeSnapshot replaces a file, and returns its size and SHA-256.
func writeSnapshot(ctx context.Context, path string, rows iter.Seq[pages.Row], others buckets) (size int64, sum string, err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return 0, "", err
	}
	defer f.Close() // Sync reports a failed write
	if size, err = writeDatabase(ctx, path, rows, others); err != nil {
		return 0, "", err
	}
	if err := f.Truncate(size); err != nil {
		return 0, "", err
	}
	size, sum, err = dbrows.AppendSum(f)
	return size, sum, cmp.Or(err, f.Sync())
}
