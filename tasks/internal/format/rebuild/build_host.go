//go:build !companion

package rebuild

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

var (
	metaBucket      = []byte("meta")
	leaseBucket     = []byte("lease")
	compactionNames = [][]byte{[]byte(dbrows.ScheduledCompaction), []byte(dbrows.FinishedCompaction)}
)

// Build writes the snapshot. It reads all rows twice: first to learn which of them a compaction has removed, and then
// to write the others into a new database. So the snapshot is no larger than the cluster's database was. The same
// request always gives the same bytes, so a saved plan can build its snapshot again.
func Build(ctx context.Context, _ onhost.Root, q Request) (a Answer, err error) {
	db, err := bbolt.Open(q.Snapshot, 0o400, &bbolt.Options{ReadOnly: true, MmapFlags: onhost.MapAll})
	if err != nil {
		return a, err
	}
	defer db.Close() // nothing was written
	unfinished := q.To + ".part"
	defer os.Remove(unfinished) // it is there only after an error
	err = db.View(func(backup *bbolt.Tx) error {
		from, err := openSource(backup, q)
		if err != nil {
			return err
		}
		if q.Revision < max(from.compacted, 1) {
			return fmt.Errorf("the backup is compacted at revision %d, so it does not have revision %d", from.compacted, q.Revision)
		}
		s, err := surveyRows(ctx, from)
		if err == nil {
			a, err = s.writeDatabase(ctx, unfinished)
		}
		return err
	})
	if err == nil {
		err = a.appendChecksum(unfinished)
	}
	if err != nil {
		return a, err
	}
	return a, os.Rename(unfinished, q.To)
}

func (s *survey) writeDatabase(ctx context.Context, path string) (a Answer, err error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return a, err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, InitialMmapSize: int(2 * s.backup.Size())})
	if err != nil {
		return a, err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	a = Answer{Keys: int64(len(s.keys)), Compacted: s.compaction}
	if s.hasRaise {
		a.Keys--
	}
	last := newHashers(s.hashes[max(len(s.hashes)-1, 0):])
	if err := s.writeRows(ctx, db, last); err != nil {
		return a, err
	}
	if err := s.compareHashes(ctx, last, &a); err != nil {
		return a, err
	}
	if err := s.copyOtherBuckets(db); err != nil {
		return a, err
	}
	if err := db.Update(s.noteCompaction); err != nil {
		return a, err
	}
	err = db.Update(func(tx *bbolt.Tx) (err error) {
		a.UnknownLeases, err = s.addLeases(tx)
		return err
	})
	if err != nil {
		return a, err
	}
	return a, db.View(func(tx *bbolt.Tx) error {
		a.Size = tx.Size()
		return nil
	})
}

// transactionBytes is how much is written at once, and held in memory until then.
const transactionBytes = 8 << 20

// rowWriter appends rows to the bucket "key".
type rowWriter struct {
	db     *bbolt.DB
	tx     *bbolt.Tx
	bucket *bbolt.Bucket
	values []byte // of the open transaction, which does not copy them
}

func (w *rowWriter) begin() (err error) {
	if w.tx, err = w.db.Begin(true); err != nil {
		return err
	}
	if w.bucket, err = w.tx.CreateBucketIfNotExists(keyBucket); err != nil {
		return err
	}
	w.bucket.FillPercent, w.values = 1, w.values[:0]
	return nil
}

func (w *rowWriter) add(r row) error {
	if len(w.values) >= transactionBytes {
		if err := w.tx.Commit(); err != nil {
			return err
		}
		if err := w.begin(); err != nil {
			return err
		}
	}
	w.values = append(w.values, r.value...)
	return w.bucket.Put(r.name, w.values[len(w.values)-len(r.value):])
}

// writeRows also gives the rows to some hashers, which saves a reading.
func (s *survey) writeRows(ctx context.Context, db *bbolt.DB, hashes hashers) error {
	w := rowWriter{db: db, values: make([]byte, 0, 2*transactionBytes)}
	if err := w.begin(); err != nil {
		return err
	}
	defer func() {
		if w.tx != nil {
			_ = w.tx.Rollback() // after a commit, it does nothing
		}
	}()
	index := 0
	err := s.read(ctx, func(r row) error {
		hashes.add(r, s.replaced[index])
		isKept := s.isKept(r, index)
		if index++; !isKept {
			return nil
		}
		return w.add(r)
	}, skipRecord)
	if err != nil {
		return err
	}
	return w.tx.Commit()
}

// copyOtherBuckets copies users, leases and all else from the backup. Each bucket has a transaction of its own, because
// bbolt writes the buckets of one transaction in a random order.
func (s *survey) copyOtherBuckets(db *bbolt.DB) error {
	return s.backup.ForEach(func(name []byte, from *bbolt.Bucket) error {
		if bytes.Equal(name, keyBucket) {
			return nil
		}
		return db.Update(func(tx *bbolt.Tx) error {
			to, err := tx.CreateBucket(name)
			if err != nil {
				return err
			}
			return from.ForEach(to.Put)
		})
	})
}

func (s *survey) noteCompaction(tx *bbolt.Tx) error {
	if s.compaction == 0 {
		return nil
	}
	for _, name := range compactionNames {
		if err := tx.Bucket(metaBucket).Put(name, dbrows.AppendRowName(nil, s.compaction, 0)); err != nil {
			return err
		}
	}
	return nil
}

// addLeases adds the leases that were granted after the backup. A key whose lease has no row would never expire.
func (s *survey) addLeases(tx *bbolt.Tx) (unknown int, err error) {
	leases, err := tx.CreateBucketIfNotExists(leaseBucket)
	if err != nil {
		return 0, err
	}
	for _, k := range s.keys {
		name := binary.BigEndian.AppendUint64(nil, uint64(k.lease))
		if k.lease == 0 || leases.Get(name) != nil {
			continue
		}
		if s.ttls[k.lease] == 0 {
			unknown++
		}
		value, err := proto.Marshal(&leasepb.Lease{ID: k.lease, TTL: cmp.Or(s.ttls[k.lease], UnknownTTL)})
		if err == nil {
			err = leases.Put(name, value)
		}
		if err != nil {
			return 0, err
		}
	}
	return unknown, nil
}

// appendChecksum makes a snapshot of the database in the first Size bytes of a file.
func (a *Answer) appendChecksum(path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close() // Sync reports a failed write
	if err := f.Truncate(a.Size); err != nil {
		return err
	}
	stopSyncing := onhost.KeepSyncing(f.Sync)
	a.Size, a.SHA256, err = dbrows.AppendSum(f)
	return cmp.Or(err, stopSyncing(), f.Sync())
}
