//go:build !companion

package assemble

import (
	"bytes"
	"errors"
	"maps"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// result is the database after a replay.
type result struct {
	base     *base
	leases   leaseSet
	hasUsers bool // users and roles are known
	replayed int
	remains  *remains // nil if the base has no known fault
	earlier  *result  // the replay that has the first rows of the base; usually nil

	tx                  *bbolt.Tx
	revision, compacted int64

	compared  int   // surviving rows that the replay has produced too
	confirmed int64 // the last revision of these rows, or of the base
	comparison
}

// comparison is what a replay shows about the rows of the member's database.
type comparison struct {
	differing doubts
	// unconfirmed says why a database that is ahead of the WAL is not proven, apart from differing keys; usually "".
	unconfirmed string
	// witnessed is the revision that the replay for such a database has reached. Nothing has checked the later rows.
	witnessed int64
	// isIndependent is set if that replay did not begin with the database, and so has checked the old rows too.
	isIndependent bool
}

func (r *result) open(path string) error {
	revisions, err := dbrows.ReadFileRevisions(path)
	if err != nil {
		return err
	}
	r.revision, r.compacted = revisions.Last, max(revisions.Compacted, r.base.compacted)
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	if r.tx, err = db.Begin(false); err != nil {
		return errors.Join(err, db.Close())
	}
	return nil
}

func (r *result) close() {
	db := r.tx.DB()
	_ = r.tx.Rollback() // nothing was written
	_ = db.Close()
	if r.earlier != nil {
		r.earlier.close()
	}
}

func (r *result) rows(yield func(pages.Row) bool) {
	c := r.tx.Bucket([]byte(dbrows.KeyBucket)).Cursor()
	for name, entry := c.First(); name != nil; name, entry = c.Next() {
		row, _ := pages.ParseRow(name, entry, 0) // it was parsed before, or etcd has just written it
		if !yield(row) {
			return
		}
	}
}

// readBucket takes a bucket that replay has created.
func (r *result) readBucket(name string) pages.Bucket {
	b := pages.Bucket{}
	c := r.tx.Bucket([]byte(name)).Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		b[string(key)] = value
	}
	return b
}

// readAlarms returns the cluster's alarms, without the endMark.
func (r *result) readAlarms() pages.Bucket {
	alarms := r.readBucket(dbrows.AlarmBucket)
	maps.DeleteFunc(alarms, func(alarm string, _ []byte) bool { return isEndMark([]byte(alarm)) })
	return alarms
}

// compare looks for each replayed revision in all pages of the member's database. On a base that lacks a key, a
// transaction takes another branch, and all later revisions shift.
func (r *result) compare(f *pages.File) {
	r.differing, r.confirmed = doubts{}, r.base.revision
	keys := r.tx.Bucket([]byte(dbrows.KeyBucket))
	for survivor := range f.Rows(f.Nodes...) {
		if survivor.Revision <= r.base.revision || survivor.Revision > r.revision {
			continue
		}
		entry := keys.Get(survivor.Name)
		switch {
		case entry == nil && survivor.Revision <= r.compacted:
		case entry != nil && bytes.Equal(entry, survivor.Entry):
			r.compared++
			r.confirmed = max(r.confirmed, survivor.Revision)
		case !r.isGarbledCopy(survivor, entry):
			r.differing[string(survivor.Key)] = isReplayedOtherwise
		}
	}
}

// isGarbledCopy reports whether a surviving row is the replayed entry, but with bytes that no client has sent.
func (r *result) isGarbledCopy(survivor pages.Row, entry []byte) bool {
	replayed, _ := pages.ParseRow(survivor.Name, entry, 0) // without an entry, it has no key
	isSameWrite := bytes.Equal(replayed.Key, survivor.Key) && replayed.Version == survivor.Version && len(entry) == len(survivor.Entry)
	return isSameWrite && r.base.span.FindPut(survivor.Key, survivor.Value, 0) == 0
}
