//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
)

// Apply starts a private etcd on an intact database, which it changes in place, and lets it apply the rest of the WAL as
// replayIntact does. Without a WAL, this only shows that etcd starts. finish then gets the open database, which has
// its former index, but no members and no alarms. scratch is a private directory on the same file system.
func Apply(ctx context.Context, database string, wal []string, scratch string, finish func(*bbolt.DB) error) error {
	j := &job{WAL: wal, Scratch: scratch}
	defer j.unmap()
	dir := filepath.Join(scratch, "replay")
	if err := createMember(ctx, dir); err != nil {
		return fmt.Errorf("creating a data directory for the replay: %w", err)
	}
	private := filepath.Join(dir, privateDatabase)
	own, err := lendDatabase(database, private)
	if err != nil {
		return err
	}
	requests, err := j.listRequestsAfter(own[dbrows.MetaBucket].Number(dbrows.IndexEntry))
	if err != nil {
		return err
	}
	if err := appendRequests(dir, requests); err != nil {
		return fmt.Errorf("writing the WAL for the replay: %w", err)
	}
	if j.etcd, err = chooseEtcd(ctx, "", releases.Minor(string(own[dbrows.ClusterBucket][versionEntry]))); err != nil {
		return err
	}
	if err := j.runEtcd(ctx, dir, len(requests)); err != nil {
		return err
	}
	if err := os.Rename(private, database); err != nil {
		return err
	}
	return dbcheck.Edit(database, func(db *bbolt.DB) error {
		if err := db.Update(func(tx *bbolt.Tx) error { return takeBack(tx, own) }); err != nil {
			return err
		}
		return finish(db)
	})
}

// lendDatabase puts a database in the place of that of the private member. It returns the buckets that this replaces,
// and in which a later etcd would leave entries that the member's own version refuses.
func lendDatabase(database, private string) (own buckets, err error) {
	own = buckets{}
	err = dbcheck.Edit(database, func(db *bbolt.DB) error {
		db.NoSync = true
		return db.Update(func(tx *bbolt.Tx) error {
			for _, name := range []string{dbrows.MetaBucket, dbrows.ClusterBucket} {
				own[name] = copyBucket(tx, name)
			}
			if err := cmp.Or(replaceBuckets(tx, buckets{dbrows.ClusterBucket: {}}), dbcheck.TakeOver(tx, private)); err != nil {
				return err
			}
			return replaceBuckets(tx, buckets{dbrows.MetaBucket: withCompaction(copyBucket(tx, dbrows.MetaBucket), own[dbrows.MetaBucket])})
		})
	})
	if err != nil {
		return nil, err
	}
	return own, os.Rename(database, private)
}

func takeBack(tx *bbolt.Tx, own buckets) error {
	return replaceBuckets(tx, buckets{
		dbrows.MetaBucket:    withCompaction(own[dbrows.MetaBucket], copyBucket(tx, dbrows.MetaBucket)),
		dbrows.ClusterBucket: own[dbrows.ClusterBucket],
		dbrows.MemberBucket:  {},
		dbrows.AlarmBucket:   {},
	})
}

// withCompaction returns a bucket "meta" with the compaction of another one.
func withCompaction(meta, from pages.Bucket) pages.Bucket {
	meta = maps.Clone(meta)
	for _, name := range []string{dbrows.ScheduledCompaction, dbrows.FinishedCompaction} {
		if value := from[name]; value != nil {
			meta[name] = value
		}
	}
	return meta
}

func copyBucket(tx *bbolt.Tx, name string) pages.Bucket {
	copied := pages.Bucket{}
	if b := tx.Bucket([]byte(name)); b != nil {
		_ = b.ForEach(func(key, value []byte) error { // it returns only the error of this function
			copied[string(key)] = slices.Clone(value)
			return nil
		})
	}
	return copied
}

func replaceBuckets(tx *bbolt.Tx, all buckets) error {
	for name, content := range all {
		var rows []renewal.Entry
		for key, value := range content {
			rows = append(rows, renewal.Entry{Name: []byte(key), Value: value})
		}
		if err := renewal.ReplaceBucket(tx, name, rows); err != nil {
			return err
		}
	}
	return nil
}

// listRequestsAfter reads only the files that can have a later entry.
func (j *job) listRequestsAfter(applied uint64) (requests [][]byte, err error) {
	if len(j.WAL) == 0 {
		return nil, nil
	}
	j.WAL = rawformat.SelectWALFrom(j.WAL, applied)
	if err := j.readWAL(); err != nil {
		return nil, err
	}
	span, err := j.findLastSpan()
	if err != nil {
		return nil, err
	}
	if err := checkContinues(span, applied); err != nil {
		return nil, err
	}
	for _, e := range span.Select(entries.Replayed, applied, span.Last()) {
		requests = append(requests, e.Data)
	}
	return requests, nil
}

func (j *job) findLastSpan() (*entries.Span, error) {
	if len(j.wal.Spans) == 0 {
		return nil, errors.New("the WAL is damaged")
	}
	return j.wal.Spans[len(j.wal.Spans)-1], nil
}

func checkContinues(span *entries.Span, applied uint64) error {
	if !span.Continues(applied) {
		return fmt.Errorf("the database is at index %d, but the WAL is unbroken only from index %d to %d", applied, span.First, span.Last())
	}
	return nil
}
