//go:build !companion

package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"

	"go.etcd.io/bbolt"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
	"github.com/etcdplay/etcdplay/tasks/internal/host/privateetcd"
	"github.com/etcdplay/etcdplay/tasks/internal/host/yield"
)

// tryOnHost restores the snapshot into the scratch directory, runs an etcd with it and reads
// its state. It removes the directory before it returns.
func tryOnHost(ctx context.Context, root onhost.Root, q trialRequest) (r snaprecord.Trial, err error) {
	if q.Members > 0 {
		yield.Begin()
	}
	if err := q.Workplace.Enter(q.Snapshot); err != nil {
		return r, err
	}
	f, err := dbcheck.Open(ctx, root, q.Snapshot, filepath.Dir(root.Path(q.Scratch)))
	if err != nil {
		return r, err
	}
	defer f.Close()
	var c dbcheck.Contents
	if q.Checked != nil {
		c = *q.Checked
	} else if c, err = f.Inspect(ctx, q.Snapshot, q.Unhashed); err != nil {
		return r, err
	}
	if err := snapfile.CheckServerFits(c.Version, q.ServerVersion); err != nil {
		return r, err
	}
	if err := checkMemory(yield.Here(), q, c); err != nil {
		return r, err
	}
	dir, err := makeScratch(root.Path(q.Scratch), c.Size, q.Own)
	if err != nil {
		return r, err
	}
	defer func() { err = cmp.Or(err, dir.Close()) }()
	data := filepath.Join(dir.Path, trialData)
	err = snapfile.FromFile(f, etcdutl.RestoreConfig{
		Name: privateetcd.Name, OutputDataDir: data, PeerURLs: []string{privateetcd.PeerURL},
		InitialCluster: privateetcd.Name + "=" + privateetcd.PeerURL, InitialClusterToken: "etcdplay-trial",
		SkipHashCheck: true, // it was verified above, or before
	})
	if err != nil {
		return r, err
	}
	if c.Auth || c.Leases > 0 {
		if err := prepareData(filepath.Join(data, rawformat.DatabaseFile), nil); err != nil {
			return r, err
		}
	}
	if r, err = runEtcd(ctx, dir.Path, chooseEtcd(ctx, root, q.Etcd, c.Version), startTimeout(c.Size)); err != nil {
		return r, err
	}
	r.Format, r.Run, r.Snapshot, r.Size, r.SHA256 = snaprecord.Format, q.Run, q.Snapshot, f.Given, c.SHA256
	if r.Revision != c.Revision || r.TotalKeys != c.TotalKeys {
		return r, dbcheck.Refuse(dbcheck.CodeCorrupt, "%s has revision %d and %d keys, but etcd %s found revision %d and %d keys",
			q.Snapshot, c.Revision, c.TotalKeys, r.Etcd, r.Revision, r.TotalKeys)
	}
	return r, writeTrialRecord(root.Path(snaprecord.TrialPath(q.Snapshot)), r)
}

// makeScratch creates the scratch directory.
func makeScratch(path string, size int64, own bool) (*scratch.Dir, error) {
	create := scratch.Create
	if own {
		create = scratch.Replace // that of an interrupted attempt
	}
	dir, err := create(path)
	if err != nil {
		return nil, err
	}
	if err := localdisk.CheckSpace(path, size+snapfile.WALSpace); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}

// writeTrialRecord writes the result to path, and replaces an existing file.
func writeTrialRecord(path string, r snaprecord.Trial) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return journal.ReplaceFile(path, append(text, '\n'))
}

// longTerm is the time to live of a lease that does not expire during a test, in seconds: a
// year.
const longTerm = 365 * 24 * 3600

// prepareData makes a restored database comparable with the snapshot. It replaces
// the authentication as setRoot does, since no real password is known here. It also prolongs all leases: one that
// expires would delete its keys and raise the revision. Neither change affects revision,
// keys or HashKV.
func prepareData(file string, rootHash []byte) error {
	db, err := bbolt.Open(file, 0o600, nil)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		return cmp.Or(setRoot(tx, rootHash), prolongLeases(tx.Bucket(schema.Lease.Name())))
	})
	return cmp.Or(err, db.Close())
}

// prolongLeases sets the time of all leases to longTerm. b may be nil.
func prolongLeases(b *bbolt.Bucket) error {
	if b == nil {
		return nil
	}
	long := map[string][]byte{}
	err := b.ForEach(func(id, v []byte) error {
		var l leasepb.Lease
		if err := proto.Unmarshal(v, &l); err != nil {
			return dbcheck.Refuse(dbcheck.CodeCorrupt, "the snapshot has an invalid lease: %v", err)
		}
		l.TTL, l.RemainingTTL = longTerm, 0
		v, err := proto.Marshal(&l)
		long[string(id)] = v
		return err
	})
	if err != nil {
		return err
	}
	for id, v := range long { // a bucket must not be changed during ForEach
		if err := b.Put([]byte(id), v); err != nil {
			return err
		}
	}
	return nil
}
