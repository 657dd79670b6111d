//go:build !companion

package renewal

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// newLeases has each lease with its new ID, by its old ID. No new ID is also an old one.
type newLeases map[int64]*leasepb.Lease

// renameLeases chooses the new IDs. It returns no lease for an empty seed.
func renameLeases(db *bbolt.DB, seed string) (newLeases, error) {
	leases := newLeases{}
	err := db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte(dbrows.LeaseBucket))
		if seed == "" || bucket == nil {
			return nil
		}
		return bucket.ForEach(func(name, value []byte) error {
			lease := &leasepb.Lease{}
			if err := proto.Unmarshal(value, lease); err != nil {
				return fmt.Errorf("the lease %x is damaged: %w", name, err)
			}
			leases[lease.GetID()] = lease
			return nil
		})
	})
	isTaken := map[int64]bool{0: true} // which means no lease
	for _, old := range slices.Sorted(maps.Keys(leases)) {
		id := old
		for isTaken[id] || leases[id] != nil {
			sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", seed, id))
			id = int64(binary.BigEndian.Uint64(sum[:]) >> 1) // etcd's own IDs are positive
		}
		leases[old].ID, isTaken[id] = id, true
	}
	return leases, err
}

func (all newLeases) editBucket(tx *bbolt.Tx) error {
	if len(all) == 0 {
		return nil
	}
	var entries []Entry
	for _, lease := range all {
		value, err := proto.Marshal(lease)
		if err != nil {
			return err
		}
		entries = append(entries, Entry{dbrows.EncodeNumber(uint64(lease.GetID())), value})
	}
	slices.SortFunc(entries, func(a, b Entry) int { return bytes.Compare(a.Name, b.Name) }) // bbolt is fastest in this order
	return ReplaceBucket(tx, dbrows.LeaseBucket, entries)
}

// editRows gives the rows the new IDs. Each transaction holds its pages in memory, so it changes only some rows.
func (all newLeases) editRows(db *bbolt.DB) error {
	const rowsPerTransaction, bytesPerTransaction = 4096, 8 << 20
	for next := []byte{}; next != nil && len(all) > 0; {
		err := db.Update(func(tx *bbolt.Tx) error {
			bucket := tx.Bucket([]byte(dbrows.KeyBucket))
			var edited []Entry
			cursor, size := bucket.Cursor(), 0
			name, value := cursor.Seek(next)
			for ; name != nil && len(edited) < rowsPerTransaction && size < bytesPerTransaction; name, value = cursor.Next() {
				row, err := all.editRow(value)
				if err != nil {
					return fmt.Errorf("the row of revision %d is damaged: %w", dbrows.RevisionOf(name), err)
				}
				if row != nil {
					edited, size = append(edited, Entry{name, row}), size+len(row)
				}
			}
			next = bytes.Clone(name)
			for _, e := range edited {
				if err := bucket.Put(e.Name, e.Value); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// editRow returns nil for a row without an old lease.
func (all newLeases) editRow(row []byte) ([]byte, error) {
	lease := all[keyset.FindNumber(row, dbrows.LeaseField)]
	if lease == nil {
		return nil, nil
	}
	var kv mvccpb.KeyValue
	if err := proto.Unmarshal(row, &kv); err != nil {
		return nil, err
	}
	kv.Lease = lease.GetID()
	return proto.Marshal(&kv)
}
