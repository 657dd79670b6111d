//go:build !companion

package dbfile

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

// ExtractKeys copies keys out of a snapshot, without starting etcd.
func ExtractKeys(ctx context.Context, root onhost.Root, q keyset.Request) (a keyset.Answer, err error) {
	f, err := Open(ctx, root, q.Snapshot, "")
	if err != nil {
		return a, err
	}
	defer f.Close()
	var c Contents
	if !q.Checked {
		if c, err = f.Inspect(ctx, q.Snapshot, false); err != nil {
			return a, RequireChecksum(q.Snapshot, err)
		}
	}
	db, err := bbolt.Open(f.Path, 0o400, &bbolt.Options{ReadOnly: true, MmapFlags: onhost.MapAll})
	if err != nil {
		return a, err
	}
	defer db.Close() // nothing was written
	err = db.View(func(tx *bbolt.Tx) (err error) {
		a, err = copyKeys(tx, q)
		return err
	})
	a.Sum = c.Sum
	return a, err
}

// copyKeys keeps only the names in memory. The values stay in the mapped file until they are written.
func copyKeys(tx *bbolt.Tx, q keyset.Request) (keyset.Answer, error) {
	var history keyset.History
	found, oldest, last := map[string]keyset.Key{}, LeastRevision(tx), int64(0)
	c := tx.Bucket(schema.Key.Name()).Cursor()
	for revision, entry := c.First(); revision != nil; revision, entry = c.Next() {
		last = mvcc.BytesToRev(revision).Main
		name, counts := FieldOf(entry, KeyField), q.Revision == 0 || last <= q.Revision
		if len(name) == 0 || !bytes.HasPrefix(name, q.Prefix) { // a raised revision has an entry without a key
			continue
		}
		if mvcc.IsTombstone(revision) {
			history.Delete(name, last)
			if counts {
				delete(found, string(name))
			}
			continue
		}
		var kv mvccpb.KeyValue
		if err := proto.Unmarshal(entry, &kv); err != nil {
			return keyset.Answer{}, Refuse(CodeCorrupt, "%s is damaged at revision %d: %v", q.Snapshot, last, err)
		}
		k := keyset.Key{Name: name, Value: FieldOf(entry, valueField), Created: kv.CreateRevision, Modified: last, Leased: kv.Lease != 0}
		history.Put(k)
		if counts {
			found[string(name)] = k
		}
	}
	last = max(last, oldest)
	a := keyset.Answer{Revision: cmp.Or(q.Revision, last), Keys: len(found), Deletions: history.ListDeletions(oldest)}
	if a.Revision < oldest || a.Revision > last {
		return a, fmt.Errorf("the snapshot has revisions %d to %d, but not %d", oldest, last, a.Revision)
	}
	return a, keyset.Write(q.To, func(yield func(keyset.Key, error) bool) {
		for _, name := range slices.Sorted(maps.Keys(found)) {
			if !yield(found[name], nil) {
				return
			}
		}
	})
}
