//go:build !companion

package dbcheck

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// Inspect checks and reads the snapshot. It compares the checksum before it opens the database, so that a
// damaged database is never mapped to memory. With unhashed, a database without a checksum is accepted.
// path is its name in errors.
func (f Snapshot) Inspect(ctx context.Context, path string, unhashed bool) (Contents, error) {
	if _, err := dbrows.Open(f.File, f.Size, path); err != nil {
		return Contents{}, addCode(err)
	}
	if !dbrows.HasSum(f.Size) && !unhashed {
		return Contents{}, Refuse(CodeNoHash, "%s does not end with a checksum: it was copied from a data directory, or is incomplete. So damage cannot be detected. "+
			"Use a complete snapshot. If there is no other, run restore-v3 with --var snapshot_from_data_dir=true, or set skip_hash_check = true in your own task", path)
	}
	sums, err := f.verifySum(ctx, path)
	if err != nil {
		return Contents{}, err
	}
	c := Contents{Size: f.Size, Sum: sums.Stated}
	if f.packed != nil {
		if sums, err = dbrows.ComputeSums(ctx, f.packed, f.Given); err != nil {
			return Contents{}, err
		}
	}
	c.SHA256 = sums.File
	if f.Checked != nil && f.Checked.SHA256 == c.SHA256 {
		return *f.Checked, nil
	}
	err = c.readDatabase(f.Path, path, f.HasGoodPages)
	return c, err
}

func (f Snapshot) verifySum(ctx context.Context, path string) (dbrows.Sums, error) {
	if f.Sums != nil && f.packed == nil && f.Sums.Pages == f.Sums.Stated {
		return *f.Sums, nil
	}
	return VerifySum(ctx, f.File, f.Size, path)
}

// ReadDatabase sets the fields that come from the database in file, and checks all its
// pages. path is the file's name in errors.
func (c *Contents) ReadDatabase(file, path string) error { return c.readDatabase(file, path, false) }

func (c *Contents) readDatabase(file, path string, hasGoodPages bool) error {
	c.Alarms = []string{}
	db, err := bbolt.Open(file, 0o400, &bbolt.Options{ReadOnly: true, MmapFlags: onhost.MapAll, Timeout: time.Second})
	if errors.Is(err, bolterrors.ErrTimeout) {
		return fmt.Errorf("%s is in use by a running etcd: stop etcd first", path)
	} else if err != nil {
		return Refuse(CodeCorrupt, "%s is damaged: %v", path, err)
	}
	defer db.Close()
	if err := c.readKeys(file, path); err != nil {
		return addCode(err)
	}
	return db.View(func(tx *bbolt.Tx) error {
		if !hasGoodPages {
			if err := CheckPages(tx); err != nil {
				return Refuse(CodeCorrupt, "%s is damaged: %v", path, err)
			}
		}
		c.Version = ReadVersion(tx)
		return c.readDetails(tx)
	})
}

// readKeys checks all entries, and sets what they say about the keys and the members.
func (c *Contents) readKeys(file, path string) error {
	present, sum := KeySet{}, crc32.New(crc32.MakeTable(crc32.Castagnoli))
	report, err := CheckEntries(file, path, sum, func(r dbrows.Row) {
		if r.Deleted {
			present.remove(r.Key)
		} else if len(r.Key) > 0 {
			present.Add(r.Key)
			c.Kubernetes = c.Kubernetes || keyset.IsOfKubernetes(r.Key, r.Value)
		}
	})
	c.Hash, c.TotalKeys = fmt.Sprintf("%x", sum.Sum32()), int64(len(present))
	c.Revision, c.Applied, c.Warnings = report.Last, report.Applied, report.Warnings
	c.MissingRevisions = report.Missing.Count
	for _, m := range report.Members {
		c.Members = append(c.Members, m.ID)
		c.URLs = append(c.URLs, MemberURLs{Peers: m.PeerURLs, Clients: m.ClientURLs})
	}
	return err
}

// readDetails sets the other fields.
func (c *Contents) readDetails(tx *bbolt.Tx) error {
	if b := tx.Bucket([]byte(dbrows.AlarmBucket)); b != nil {
		err := b.ForEach(func(k, _ []byte) error {
			var m etcdserverpb.AlarmMember
			if err := proto.Unmarshal(k, &m); err != nil {
				return Refuse(CodeCorrupt, "the snapshot has an invalid alarm: %v", err)
			}
			c.Alarms = append(c.Alarms, fmt.Sprintf("%s of member %x", m.GetAlarm(), m.GetMemberID()))
			return nil
		})
		if err != nil {
			return err
		}
	}
	c.Auth = HasAuth(tx)
	if meta := tx.Bucket([]byte(dbrows.MetaBucket)); meta != nil {
		c.Skips = ParseSkips(meta.Get([]byte(SkipsEntry)))
	}
	if b := tx.Bucket([]byte(dbrows.UserBucket)); b != nil {
		err := b.ForEach(func(_, v []byte) error {
			c.Users++
			return proto.Unmarshal(v, &authpb.User{})
		})
		if err != nil {
			return Refuse(CodeCorrupt, "the snapshot has an invalid user: %v", err)
		}
	}
	if b := tx.Bucket([]byte(dbrows.LeaseBucket)); b != nil {
		c.Leases = int64(b.Stats().KeyN)
	}
	return nil
}

// HasAuth reports whether authentication is enabled in a database.
func HasAuth(tx *bbolt.Tx) bool {
	b := tx.Bucket([]byte(dbrows.AuthBucket))
	return b != nil && dbrows.IsEnabled(b.Get([]byte(dbrows.EnabledEntry)))
}

// KeysIn returns the keys of a bucket, which need not exist.
func KeysIn(tx *bbolt.Tx, bucket string) (keys []string) {
	if b := tx.Bucket([]byte(bucket)); b != nil {
		c := b.Cursor()
		for k, _ := c.First(); k != nil; k, _ = c.Next() {
			keys = append(keys, string(k))
		}
	}
	return keys
}

// FieldOf returns a field of bytes in an mvccpb.KeyValue; nil if it has none. It copies nothing, since a
// database may have several GiB of them.
func FieldOf(entry []byte, field protowire.Number) []byte { return keyset.FindField(entry, field) }
