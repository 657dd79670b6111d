//go:build !companion

package dbcheck

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/etcdplay/etcdplay/engine/onhost"
)

// etcd's restore copies a whole database in order to change a few entries. So it is given a stand-in that has only
// those, and the database takes over the result. No code here needs to know what a restore writes.

// restoredBuckets are the buckets that a restore changes, apart from the revision that it may add to the keys.
var restoredBuckets = [][]byte{schema.Meta.Name(), schema.Members.Name(), schema.MembersRemoved.Name(), schema.Cluster.Name()}

// MakeStandIn returns a small database with the restoredBuckets and the last revision of a snapshot that is intact.
// It is a file without a name in the directory temp.
func MakeStandIn(snapshot, temp string) (s Snapshot, err error) {
	f, err := os.CreateTemp(temp, ".etcdplay-stand-in-")
	if err != nil {
		return s, err
	}
	s = Snapshot{File: f, Path: fmt.Sprintf("/dev/fd/%d", f.Fd())}
	if err = os.Remove(f.Name()); err == nil {
		err = Edit(s.Path, func(db *bbolt.DB) error {
			return db.Update(func(tx *bbolt.Tx) error { return TakeOver(tx, snapshot) })
		})
	}
	if err != nil {
		s.Close()
	}
	return s, err
}

// Edit opens a database that no etcd uses for writing, and creates it if the file is empty.
func Edit(database string, edit func(*bbolt.DB) error) error {
	// These are etcd's options. Without a stored freelist, opening reads every page.
	db, err := bbolt.Open(database, 0o600, &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, MmapFlags: onhost.MapAll})
	if err != nil {
		return err
	}
	return errors.Join(edit(db), db.Close())
}

// TakeOver gives a database the restoredBuckets and the last revision of another one.
func TakeOver(write *bbolt.Tx, from string) error {
	source, err := bbolt.Open(from, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer source.Close()
	return source.View(func(read *bbolt.Tx) error {
		for _, name := range restoredBuckets {
			if err := copyBucket(write, read, name); err != nil {
				return err
			}
		}
		return copyLastRevision(write, read)
	})
}

// ResetBucket returns an empty bucket, in the place of any that has this name.
func ResetBucket(tx *bbolt.Tx, name []byte) (*bbolt.Bucket, error) {
	if tx.Bucket(name) != nil {
		if err := tx.DeleteBucket(name); err != nil {
			return nil, err
		}
	}
	return tx.CreateBucket(name)
}

func copyBucket(write, read *bbolt.Tx, name []byte) error {
	from := read.Bucket(name)
	if from == nil {
		return nil
	}
	to, err := ResetBucket(write, name)
	if err != nil {
		return err
	}
	return from.ForEach(func(name, value []byte) error { return to.Put(name, bytes.Clone(value)) }) // write outlasts read
}

func copyLastRevision(write, read *bbolt.Tx) error {
	from := read.Bucket(schema.Key.Name())
	if from == nil {
		return Refuse(CodeFormat, "the snapshot is a database, but not an etcd database")
	}
	to, err := write.CreateBucketIfNotExists(schema.Key.Name())
	if err != nil {
		return err
	}
	revision, value := from.Cursor().Last()
	if have, _ := to.Cursor().Last(); revision == nil || bytes.Equal(have, revision) {
		return nil
	}
	return to.Put(revision, bytes.Clone(value))
}
