//go:build !companion

package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// restoreOnHost creates the data directory q.Staging and the log, which must not exist. When
// it returns, both are complete and on disk, or were removed again.
func restoreOnHost(ctx context.Context, root onhost.Root, q restoreRequest) (m provenance.Marker, err error) {
	m = q.Marker
	dir, log, file := root.Path(q.Staging), root.Path(q.log()), root.Path(m.Snapshot)
	for _, p := range []string{q.Staging, q.log()} {
		if _, err := os.Lstat(root.Path(p)); !errors.Is(err, fs.ErrNotExist) {
			return m, fmt.Errorf("%s already exists", p)
		}
	}
	before, err := checkUnchanged(file, m)
	if err != nil {
		return m, err
	}
	if !q.Checked && (m.Sum == "" || dbcheck.IsPacked(file)) { // else the checksum is verified while the file is copied
		if err := q.inspect(ctx, root); err != nil {
			return m, err
		}
	}
	defer func() {
		if err != nil {
			_, _ = os.RemoveAll(dir), os.RemoveAll(log) // the next attempt removes leftovers
		}
	}()
	if err := unpackAndVerify(ctx, root, q); err != nil {
		return m, err
	}
	if after, err := os.Stat(file); err != nil || !os.SameFile(before, after) || after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime()) {
		return m, fmt.Errorf("%s has changed during the restore", m.Snapshot)
	}
	if err := checkDatabase(&m, filepath.Join(dir, rawformat.DatabaseFile), q); err != nil {
		return m, err
	}
	if err := q.editCopy(root, m); err != nil {
		return m, err
	}
	if m.Digest, err = q.digest(ctx, dir); err != nil {
		return m, err
	}
	return m, q.seal(root, m)
}

// seal syncs the new data to disk, and then writes its marker.
func (q restoreRequest) seal(root onhost.Root, m provenance.Marker) error {
	dir, log := root.Path(q.Staging), root.Path(q.log())
	if err := errors.Join(syncTree(log), journal.SyncDir(filepath.Dir(log)), syncTree(dir)); err != nil {
		return err
	}
	of := dir
	if q.MemberTo != "" {
		of = filepath.Join(dir, "member")
	}
	if err := localdisk.WriteDurably(filepath.Join(of, provenance.MarkerName), m); err != nil {
		return err
	}
	if q.MemberTo != "" {
		if err := os.Rename(of, root.Path(q.MemberTo)); err != nil {
			return err
		}
		if err := os.Remove(dir); err != nil {
			return err
		}
	}
	return journal.SyncDir(filepath.Dir(dir))
}

// editCopy makes the edits in a data directory that has a copy of the snapshot.
func (q restoreRequest) editCopy(root onhost.Root, m provenance.Marker) error {
	if q.Edits.IsZero() {
		return nil
	}
	if err := q.raiseWAL(root); err != nil {
		return err
	}
	database := filepath.Join(root.Path(q.Staging), rawformat.DatabaseFile)
	return dbcheck.Edit(database, func(db *bbolt.DB) error { return q.completeEdits(m).Apply(db, nil) })
}

// open opens the snapshot. One that is packed is unpacked on the disk of the new data.
func (q restoreRequest) open(ctx context.Context, root onhost.Root) (dbcheck.Snapshot, error) {
	return dbcheck.Open(ctx, root, q.Marker.Snapshot, filepath.Dir(root.Path(q.Staging)))
}

// inspect checks the whole snapshot.
func (q restoreRequest) inspect(ctx context.Context, root onhost.Root) error {
	f, err := q.open(ctx, root)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Inspect(ctx, q.Marker.Snapshot, q.Unhashed)
	return err
}

// unpackAndVerify creates the data directory and verifies the snapshot's checksum at the
// same time, since both steps have to read the whole file. A damaged database may crash the
// process that opens it, so this is a separate one. Its result may be used only after the
// checksum was verified.
func unpackAndVerify(ctx context.Context, root onhost.Root, q restoreRequest) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	proved := make(chan error, 1)
	go func() {
		err := verifyChecksum(ctx, root, q)
		if err != nil {
			stop()
		}
		proved <- err
	}()
	err := snapfile.AsDamaged(q.Marker.Snapshot, onhost.Here(ctx, "snapshot-unpack", q, &struct{}{}))
	return cmp.Or(<-proved, err)
}

// verifyChecksum refuses a snapshot whose content does not match the checksum at its end.
func verifyChecksum(ctx context.Context, root onhost.Root, q restoreRequest) error {
	m := q.Marker
	if q.Checked || m.Sum == "" || dbcheck.IsPacked(root.Path(m.Snapshot)) {
		return nil // it was inspected as a whole
	}
	f, err := os.Open(root.Path(m.Snapshot))
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = dbcheck.VerifySum(ctx, f, m.Size, m.Snapshot)
	return err
}

// unpackSnapshot creates the data directory, without verifying the checksum.
func unpackSnapshot(ctx context.Context, root onhost.Root, q restoreRequest) (done struct{}, err error) {
	f, err := q.open(ctx, root)
	if err != nil {
		return done, err
	}
	defer f.Close()
	return done, snapfile.FromFile(f, q.configure(root))
}

// configure returns the request as etcd's restore takes it.
func (q restoreRequest) configure(root onhost.Root) etcdutl.RestoreConfig {
	m := q.Marker
	return etcdutl.RestoreConfig{
		Name: m.Name, OutputDataDir: root.Path(q.Staging), OutputWALDir: root.Path(q.log()), PeerURLs: m.PeerURLs,
		InitialCluster: m.InitialCluster, InitialClusterToken: m.Token, SkipHashCheck: true,
		RevisionBump: uint64(m.RevisionBump), MarkCompacted: m.RevisionBump > 0,
	}
}

// checkUnchanged refuses a file that has changed since it was checked.
func checkUnchanged(file string, m provenance.Marker) (fs.FileInfo, error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, dbcheck.Refuse(dbcheck.CodeFormat, "%s does not exist", m.Snapshot)
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	sum, err := dbrows.ReadSum(f, info.Size())
	if err != nil {
		return nil, err
	}
	if info.Size() != m.Size || sum != m.Sum {
		return nil, fmt.Errorf("%s has changed since it was checked", m.Snapshot)
	}
	return info, nil
}

// checkDatabase sets the revision from the restored database. It refuses a database that the
// server would not accept, or whose revision is lower than what clients have seen.
func checkDatabase(m *provenance.Marker, db string, q restoreRequest) error {
	b, err := bbolt.Open(db, 0o400, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return err
	}
	defer b.Close()
	var version string
	err = b.View(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("key")) == nil || tx.Bucket([]byte("meta")) == nil {
			return dbcheck.Refuse(dbcheck.CodeFormat, "%s is a database, but not an etcd database", m.Snapshot)
		}
		revisions, err := dbrows.ReadFileRevisions(db)
		if err != nil {
			return err
		}
		m.Revision = revisions.Last
		version = dbcheck.ReadVersion(tx)
		return nil
	})
	return cmp.Or(err, snapfile.CheckServerFits(version, q.ServerVersion), checkBump(m, q.LastRevision))
}

// syncTree syncs everything below dir to disk: etcdutl syncs only some files and no
// directories.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return journal.SyncDir(p)
	})
}
