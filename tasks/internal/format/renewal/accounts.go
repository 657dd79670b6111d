package renewal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// Accounts is the users, the roles and the authentication switch of a database. It has the hashes of passwords, so it
// must not be shown or recorded.
type Accounts struct {
	Auth  []Entry `json:"auth"`
	Users []Entry `json:"users"`
	Roles []Entry `json:"roles"`
}

// Entry is an entry of a bucket.
type Entry struct {
	Name  []byte `json:"name"`
	Value []byte `json:"value"`
}

// IsEnabled reports whether clients have to log in.
func (a Accounts) IsEnabled() bool { return dbrows.IsEnabled(findValue(a.Auth, dbrows.EnabledEntry)) }

// Revision rises with each change of the accounts.
func (a Accounts) Revision() uint64 { return decodeNumber(findValue(a.Auth, authRevisionEntry)) }

// ListUsers returns the names of the users, sorted.
func (a Accounts) ListUsers() []string {
	return lists.Map(a.Users, func(e Entry) string { return string(e.Name) })
}

// FindUser returns an empty user if there is none of this name.
func (a Accounts) FindUser(name string) *authpb.User {
	u := &authpb.User{}
	_ = proto.Unmarshal(findValue(a.Users, name), u) // a damaged entry admits nobody
	return u
}

func findValue(entries []Entry, name string) []byte {
	i := slices.IndexFunc(entries, func(e Entry) bool { return string(e.Name) == name })
	if i < 0 {
		return nil
	}
	return entries[i].Value
}

// decodeNumber returns 0 for a missing entry.
func decodeNumber(value []byte) uint64 {
	if len(value) != 8 {
		return 0
	}
	return binary.BigEndian.Uint64(value)
}

// ReadAccounts reads a database, which a running etcd may have locked.
func ReadAccounts(database string) (a Accounts, err error) {
	buckets, err := readBuckets(database, dbrows.AuthBucket, dbrows.UserBucket, dbrows.RoleBucket)
	return Accounts{Auth: buckets[dbrows.AuthBucket], Users: buckets[dbrows.UserBucket], Roles: buckets[dbrows.RoleBucket]}, err
}

var errBusy = errors.New("etcd has changed the database during each attempt to read it")

// readBuckets returns the entries of small buckets, all from one commit. A missing bucket is empty.
func readBuckets(database string, names ...string) (map[string][]Entry, error) {
	const attempts, largestPage = 50, 64 << 20
	f, err := os.Open(database)
	if err != nil {
		return nil, err
	}
	defer f.Close() // nothing was written
	for range attempts {
		tree, err := rawformat.OpenTree(f, largestPage)
		if err != nil {
			return nil, err
		}
		buckets, readErr := scanBuckets(tree, names)
		after, err := rawformat.OpenTree(f, largestPage)
		if err != nil || after.Commit == tree.Commit {
			return buckets, errors.Join(err, readErr)
		}
	}
	return nil, errBusy
}

func scanBuckets(tree rawformat.Tree, names []string) (map[string][]Entry, error) {
	buckets := map[string][]Entry{}
	for _, bucket := range names {
		err := tree.Scan(bucket, func(name, value []byte, _ int64) bool {
			buckets[bucket] = append(buckets[bucket], Entry{bytes.Clone(name), bytes.Clone(value)})
			return true
		})
		if err != nil && !errors.Is(err, rawformat.ErrNoBucket) {
			return nil, err
		}
	}
	return buckets, nil
}
