//go:build !companion

package verify

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/authpb"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

func seedPractice(ctx context.Context, _ onhost.Root, m snapfile.PracticeMember) (done struct{}, err error) {
	if err := snapfile.CheckServerFits(m.Contents.Version, m.Version); err != nil {
		return done, err
	}
	if err := localdisk.CheckSpace(m.DataDir, m.Contents.Size+snapfile.WALSpace); err != nil {
		return done, err
	}
	database, err := findInDataDir("", m.Snapshot)
	if err != nil {
		return done, err
	}
	f, err := dbcheck.Open(ctx, "", cmp.Or(database, m.Snapshot), "")
	if err != nil {
		return done, err
	}
	defer f.Close()
	err = snapfile.FromFile(f, etcdutl.RestoreConfig{
		Name: m.Name, OutputDataDir: m.DataDir, PeerURLs: []string{m.PeerURL},
		InitialCluster: m.InitialCluster, InitialClusterToken: m.Token, SkipHashCheck: database != "",
	})
	if err != nil {
		return done, err
	}
	return done, prepareData(filepath.Join(m.DataDir, rawformat.DatabaseFile), m.RootHash)
}

// copyForPractice writes the copy of a snapshot that was checked.
func copyForPractice(ctx context.Context, _ onhost.Root, c snapfile.PracticeCopy) (done struct{}, err error) {
	from, err := dbcheck.Open(ctx, "", c.Snapshot, "")
	if err != nil {
		return done, err
	}
	defer from.Close()
	if err := localdisk.CheckSpace(c.To, from.Size); err != nil {
		return done, err
	}
	to, err := os.OpenFile(c.To, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return done, err
	}
	defer func() { err = cmp.Or(err, to.Close()) }()
	pages := io.NewSectionReader(from, 0, from.Size-from.Size%dbrows.Sector)
	if _, err := io.Copy(io.NewOffsetWriter(to, 0), pages); err != nil {
		return done, err
	}
	var hash []byte
	if c.RootPassword != "" {
		if hash, err = bcrypt.GenerateFromPassword([]byte(c.RootPassword), bcrypt.MinCost); err != nil { // the password is random
			return done, err
		}
	}
	db, err := bbolt.Open(c.To, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		return done, err
	}
	if err := cmp.Or(db.Update(func(tx *bbolt.Tx) error { return setRoot(tx, hash) }), db.Close()); err != nil {
		return done, err
	}
	_, _, err = dbrows.AppendSum(to)
	return done, err
}

// setRoot turns authentication on, and gives root the password with this hash. Without a hash, it turns it off.
func setRoot(tx *bbolt.Tx, hash []byte) error {
	put := func(bucket backend.Bucket, name, value []byte) error {
		b, err := tx.CreateBucketIfNotExists(bucket.Name())
		if err != nil {
			return err
		}
		return b.Put(name, value)
	}
	if len(hash) == 0 {
		return put(schema.Auth, schema.AuthEnabledKeyName, []byte{0})
	}
	root := []byte("root")
	user, errUser := proto.Marshal(&authpb.User{Name: root, Password: hash, Roles: []string{"root"}, Options: &authpb.UserAddOptions{}})
	role, errRole := proto.Marshal(&authpb.Role{Name: root})
	return cmp.Or(errUser, errRole, put(schema.AuthUsers, root, user), put(schema.AuthRoles, root, role), put(schema.Auth, schema.AuthEnabledKeyName, []byte{1}))
}
