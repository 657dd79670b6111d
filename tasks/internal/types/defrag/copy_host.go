//go:build !companion

package defrag

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/onhost"
)

const (
	// syncStep is how many bytes are written between two syncs. A larger sync would hold up those of another etcd on
	// the same disk, and so its writes.
	syncStep = 4 << 20
	// entryOverhead is the bytes that a page needs for an entry, beside its key and value.
	entryOverhead = 16
	// fillPercent is that of etcd's own defragmentation.
	fillPercent = 0.9
)

// readDatabase calls read with the content of an open file, whose lock stays.
func readDatabase(f *os.File, read func(*bbolt.Tx) error) error {
	db, err := bbolt.Open(f.Name(), 0, &bbolt.Options{ReadOnly: true, MmapFlags: onhost.MapAll, OpenFile: duplicate(f)})
	if err != nil {
		return fmt.Errorf("%s is not an intact database: %w", f.Name(), err)
	}
	return cmp.Or(db.View(read), db.Close())
}

// duplicate lets bbolt use a file that is open, whatever its name leads to by now.
func duplicate(f *os.File) func(string, int, os.FileMode) (*os.File, error) {
	return func(string, int, os.FileMode) (*os.File, error) {
		fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
		if err != nil {
			return nil, err
		}
		return os.NewFile(uintptr(fd), f.Name()), nil
	}
}

// writeCopy writes all entries of the database into an empty file.
func writeCopy(ctx context.Context, database, f *os.File) error {
	info, err := database.Stat()
	if err != nil {
		return err
	}
	return readDatabase(database, func(from *bbolt.Tx) error {
		// Like etcd, it stores no list of free pages. The file format is that of every bbolt.
		db, err := bbolt.Open(f.Name(), 0, &bbolt.Options{
			OpenFile: duplicate(f), PageSize: from.DB().Info().PageSize, InitialMmapSize: int(info.Size()),
			NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
		})
		if err != nil {
			return err
		}
		err = from.ForEach(func(name []byte, b *bbolt.Bucket) error { return copyBucket(ctx, db, name, b) })
		return cmp.Or(err, db.Close())
	})
}

// copyBucket writes a bucket in transactions of syncStep bytes. bbolt syncs each.
func copyBucket(ctx context.Context, db *bbolt.DB, name []byte, from *bbolt.Bucket) error {
	if from == nil {
		return fmt.Errorf("the database is damaged: %q is not a bucket", name)
	}
	entries := from.Cursor()
	key, value := entries.First()
	copyStep := func(tx *bbolt.Tx) error {
		to, err := tx.CreateBucketIfNotExists(name)
		if err != nil {
			return err
		}
		to.FillPercent = fillPercent
		for written := 0; key != nil && written < syncStep; key, value = entries.Next() {
			if value == nil && from.Bucket(key) != nil {
				return fmt.Errorf("bucket %q contains another bucket, which etcd never writes", name)
			}
			if err := to.Put(key, value); err != nil {
				return err
			}
			written += len(key) + len(value) + entryOverhead
		}
		return to.SetSequence(from.Sequence())
	}
	for {
		if err := cmp.Or(ctx.Err(), db.Update(copyStep)); err != nil || key == nil {
			return err
		}
	}
}

// errDiffers is also the result of a damaged database, whose keys are out of order or repeated.
var errDiffers = errors.New("the copy differs from the database, which may be damaged; it was not changed")

// compareCopy fails unless a file has the same buckets and entries as the database.
func compareCopy(ctx context.Context, database, f *os.File) error {
	return readDatabase(database, func(old *bbolt.Tx) error {
		return readDatabase(f, func(copied *bbolt.Tx) error {
			if err := compareEntries(ctx, old.Cursor(), copied.Cursor()); err != nil { // the names of the buckets
				return err
			}
			return old.ForEach(func(name []byte, b *bbolt.Bucket) error {
				return compareEntries(ctx, b.Cursor(), copied.Bucket(name).Cursor())
			})
		})
	})
}

func compareEntries(ctx context.Context, a, b *bbolt.Cursor) error {
	keyA, valueA := a.First()
	keyB, valueB := b.First()
	for (keyA != nil || keyB != nil) && ctx.Err() == nil {
		if !bytes.Equal(keyA, keyB) || !bytes.Equal(valueA, valueB) {
			return errDiffers
		}
		keyA, valueA = a.Next()
		keyB, valueB = b.Next()
	}
	return ctx.Err()
}
