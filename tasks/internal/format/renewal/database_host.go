//go:build !companion

package renewal

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Apply edits a database that no etcd uses. first makes the caller's own changes, and may be nil. Only the leases of the
// rows change before the last transaction, which has all the rest. So a failed Apply may be repeated, and one that has
// succeeded must not be.
func (e Edits) Apply(db *bbolt.DB, first func(*bbolt.Tx) error) error {
	leases, err := renameLeases(db, e.LeaseSeed)
	if err != nil {
		return err
	}
	if err := leases.editRows(db); err != nil {
		return err
	}
	return db.Update(func(tx *bbolt.Tx) error {
		for _, edit := range []func(*bbolt.Tx) error{first, leases.editBucket, e.raiseRevision, e.raiseIndex, e.replaceAccounts, e.admit} {
			if edit == nil {
				continue
			}
			if err := edit(tx); err != nil {
				return err
			}
		}
		return nil
	})
}

// raiseRevision does what etcdutl does for --bump-revision and --mark-compacted, and records the Skip.
func (e Edits) raiseRevision(tx *bbolt.Tx) error {
	if e.Skip.To == 0 {
		return nil
	}
	meta, revision := tx.Bucket([]byte(dbrows.MetaBucket)), dbrows.AppendRowName(nil, e.Skip.To, 0)
	text, _ := json.Marshal(append(dbcheck.ParseSkips(meta.Get([]byte(dbcheck.SkipsEntry))), e.Skip)) // it has only numbers
	return errors.Join(
		tx.Bucket([]byte(dbrows.KeyBucket)).Put(revision, []byte{}),
		meta.Put([]byte(dbrows.ScheduledCompaction), revision),
		meta.Put([]byte(dbcheck.SkipsEntry), text),
	)
}

func (e Edits) raiseIndex(tx *bbolt.Tx) error {
	if e.Index == 0 {
		return nil
	}
	return tx.Bucket([]byte(dbrows.MetaBucket)).Put([]byte(dbrows.IndexEntry), dbrows.EncodeNumber(e.Index))
}

func (e Edits) replaceAccounts(tx *bbolt.Tx) error {
	if e.Accounts == nil {
		return nil
	}
	return errors.Join(
		ReplaceBucket(tx, dbrows.AuthBucket, e.Accounts.Auth),
		ReplaceBucket(tx, dbrows.UserBucket, e.Accounts.Users),
		ReplaceBucket(tx, dbrows.RoleBucket, e.Accounts.Roles),
	)
}

// admit sets the password, grants the role root, and turns authentication on.
func (e Edits) admit(tx *bbolt.Tx) error {
	if e.Login == nil {
		return nil
	}
	auth, authErr := tx.CreateBucketIfNotExists([]byte(dbrows.AuthBucket))
	users, usersErr := tx.CreateBucketIfNotExists([]byte(dbrows.UserBucket))
	roles, rolesErr := tx.CreateBucketIfNotExists([]byte(dbrows.RoleBucket))
	if err := errors.Join(authErr, usersErr, rolesErr); err != nil {
		return err
	}
	name, user := []byte(e.Login.User), &authpb.User{}
	if err := proto.Unmarshal(users.Get(name), user); err != nil {
		return fmt.Errorf("the user %s is damaged: %w", name, err)
	}
	user.Name, user.Password, user.Options = name, e.Login.Hash, &authpb.UserAddOptions{}
	user.Roles = lists.Union(user.Roles, []string{Root}) // etcd expects them sorted
	if err := putMessage(users, name, user); err != nil {
		return err
	}
	if users.Get([]byte(Root)) == nil {
		return errors.New("authentication cannot be turned on, because the data has no user root")
	}
	if roles.Get([]byte(Root)) == nil {
		if err := putMessage(roles, []byte(Root), &authpb.Role{Name: []byte(Root)}); err != nil {
			return err
		}
	}
	revision := max(decodeNumber(auth.Get([]byte(authRevisionEntry))), 1) + 1
	return errors.Join(auth.Put([]byte(dbrows.EnabledEntry), []byte{1}), auth.Put([]byte(authRevisionEntry), dbrows.EncodeNumber(revision)))
}

// ReplaceBucket gives a bucket these entries, and no others.
func ReplaceBucket(tx *bbolt.Tx, name string, entries []Entry) error {
	bucket, err := dbcheck.ResetBucket(tx, []byte(name))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := bucket.Put(e.Name, e.Value); err != nil {
			return err
		}
	}
	return nil
}

func putMessage(bucket *bbolt.Bucket, name []byte, m proto.Message) error {
	value, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return bucket.Put(name, value)
}

// Sum returns a checksum of all that Edits change in a database, apart from its rows.
func Sum(database string) (uint32, error) {
	names := []string{dbrows.LeaseBucket, dbrows.AuthBucket, dbrows.UserBucket, dbrows.RoleBucket}
	buckets, err := readBuckets(database, append(slices.Clone(names), dbrows.MetaBucket)...)
	sum := crc32.NewIEEE()
	for _, name := range names {
		for _, e := range buckets[name] {
			sum.Write(e.Name)
			sum.Write(e.Value)
		}
	}
	sum.Write(findValue(buckets[dbrows.MetaBucket], dbrows.IndexEntry))
	sum.Write(findValue(buckets[dbrows.MetaBucket], dbrows.ScheduledCompaction))
	return sum.Sum32(), err
}
