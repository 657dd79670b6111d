//go:build !companion

package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// A restore that consumes its snapshot writes no second copy of the data:
//
//  1. It creates the data directory from a stand-in for the database, and writes the pending marker.
//  2. It renames the snapshot to member/snap/db.
//  3. It cuts off the checksum, takes over what step 1 has changed in the stand-in, makes the edits, and renames the marker.
//
// Before step 2 the snapshot is unchanged, so the next attempt begins again. After it, the directory has all that
// step 3 needs, and step 3 may be repeated. An attempt holds a lock, since it outlives a killed etcdplay.

// standInName is the restored stand-in between steps 1 and 3, beside the database.
const standInName = rawformat.DatabaseFile + ".stand-in"

// consumeOnHost is restoreOnHost for a snapshot that may become the database. It continues or removes what an earlier
// attempt has left. It copies a file that is not the run's own, or cannot be renamed.
func consumeOnHost(ctx context.Context, root onhost.Root, q restoreRequest) (provenance.Marker, error) {
	dir, file := root.Path(q.Staging), root.Path(q.Marker.Snapshot)
	unlock, err := lockDirectory(filepath.Dir(dir))
	if err != nil {
		return q.Marker, err
	}
	defer unlock()
	if m, isComplete := q.readOwnMarker(filepath.Join(dir, provenance.MarkerName)); isComplete {
		return m, nil
	}
	m, isPending := q.readOwnMarker(filepath.Join(dir, pendingMarkerName))
	if _, err := os.Lstat(file); isPending && errors.Is(err, fs.ErrNotExist) {
		return q.complete(ctx, dir, m)
	}
	if err := q.discard(root); err != nil {
		return m, err
	}
	if !q.isOwnCopy(file) {
		return restoreOnHost(ctx, root, q)
	}
	if m, err = q.restoreStandIn(ctx, root); err != nil {
		return m, errors.Join(err, q.discard(root))
	}
	database := filepath.Join(dir, rawformat.DatabaseFile)
	if err := os.Rename(file, database); err != nil {
		if left := q.discard(root); left != nil || !errors.Is(err, syscall.EXDEV) {
			return m, errors.Join(err, left)
		}
		return restoreOnHost(ctx, root, q)
	}
	return q.complete(ctx, dir, m)
}

// discard removes what an attempt has staged.
func (q restoreRequest) discard(root onhost.Root) error {
	return errors.Join(os.RemoveAll(root.Path(q.Staging)), os.RemoveAll(root.Path(q.log())))
}

// lockDirectory waits for an exclusive lock of a directory, which ends with this process at the latest.
func lockDirectory(dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", dir, err), f.Close())
	}
	return func() { _ = f.Close() }, nil // nothing was written
}

// readOwnMarker returns the marker in a file, if an earlier attempt with this request has written it.
func (q restoreRequest) readOwnMarker(file string) (m provenance.Marker, ok bool) {
	text, err := os.ReadFile(file)
	return m, err == nil && json.Unmarshal(text, &m) == nil && sameRequest(m, q.Marker)
}

// isOwnCopy reports whether the file is a plain snapshot that this run has copied: it has the run's ID in its only
// name, and lacks the record of a snapshot that was saved there.
func (q restoreRequest) isOwnCopy(file string) bool {
	info, err := os.Lstat(file)
	if err != nil || !info.Mode().IsRegular() || info.Sys().(*syscall.Stat_t).Nlink != 1 {
		return false
	}
	_, err = os.Lstat(snaprecord.Path(file))
	wasSaved := !errors.Is(err, fs.ErrNotExist)
	isOfThisRun := q.Marker.Run != "" && strings.Contains(filepath.Base(file), q.Marker.Run)
	return isOfThisRun && !wasSaved && !dbcheck.IsPacked(file)
}

// restoreStandIn is step 1. It refuses all that restoreOnHost refuses, and does not change the snapshot.
func (q restoreRequest) restoreStandIn(ctx context.Context, root onhost.Root) (m provenance.Marker, err error) {
	m = q.Marker
	dir, log, file := root.Path(q.Staging), root.Path(q.log()), root.Path(m.Snapshot)
	if _, err := checkUnchanged(file, m); err != nil {
		return m, err
	}
	if !q.Checked {
		if err := q.inspect(ctx, root); err != nil {
			return m, err
		}
	}
	standIn, err := dbcheck.MakeStandIn(file, filepath.Dir(dir))
	if err != nil {
		return m, err
	}
	defer standIn.Close()
	if err := snapfile.FromFile(standIn, q.configure(root)); err != nil {
		return m, err
	}
	if err := q.raiseWAL(root); err != nil {
		return m, err
	}
	restored := filepath.Join(dir, standInName)
	if err := os.Rename(filepath.Join(dir, rawformat.DatabaseFile), restored); err != nil {
		return m, err
	}
	if err := checkDatabase(&m, restored, q); err != nil {
		return m, err
	}
	if err := errors.Join(syncTree(log), journal.SyncDir(filepath.Dir(log)), syncTree(dir), journal.SyncDir(filepath.Dir(dir))); err != nil {
		return m, err
	}
	return m, localdisk.WriteDurably(filepath.Join(dir, pendingMarkerName), m)
}

// complete is step 3.
func (q restoreRequest) complete(ctx context.Context, dir string, m provenance.Marker) (_ provenance.Marker, err error) {
	if err := q.completeDatabase(dir, m); err != nil {
		return m, err
	}
	if m.Digest, err = q.digest(ctx, dir); err != nil {
		return m, err
	}
	pending := filepath.Join(dir, pendingMarkerName)
	if q.Digests {
		if err := journal.ReplaceFile(pending, m.Encode()); err != nil {
			return m, err
		}
	}
	if err := os.Rename(pending, filepath.Join(dir, provenance.MarkerName)); err != nil {
		return m, err
	}
	return m, journal.SyncDir(dir)
}

// completeDatabase turns the snapshot into the restored database.
func (q restoreRequest) completeDatabase(dir string, m provenance.Marker) error {
	database, standIn := filepath.Join(dir, rawformat.DatabaseFile), filepath.Join(dir, standInName)
	// After a power failure, the changed file must not be found under the name of the snapshot.
	if err := errors.Join(journal.SyncDir(filepath.Dir(database)), journal.SyncDir(filepath.Dir(dir))); err != nil {
		return err
	}
	info, err := os.Stat(database)
	if err != nil {
		return err
	}
	if m.Sum != "" && info.Size() == m.Size {
		if err := os.Truncate(database, m.Size-dbrows.SumSize); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(standIn); !errors.Is(err, fs.ErrNotExist) { // else an earlier attempt has taken it over
		if err := dbcheck.Edit(database, func(db *bbolt.DB) error { return q.takeOver(db, standIn, m) }); err != nil {
			return err
		}
		if err := errors.Join(os.Chmod(database, 0o600), journal.SyncDir(database)); err != nil {
			return err
		}
		if err := os.Remove(standIn); err != nil {
			return err
		}
	}
	return journal.SyncDir(filepath.Dir(database))
}

// takeOver changes the database once. The new member is listed in it only after that.
func (q restoreRequest) takeOver(db *bbolt.DB, standIn string, m provenance.Marker) error {
	var members []string
	err := db.View(func(tx *bbolt.Tx) error {
		members = dbcheck.KeysIn(tx, "members")
		return nil
	})
	isEdited := !q.Edits.IsZero() && slices.Contains(members, m.MemberID)
	if err != nil || isEdited {
		return err
	}
	return q.completeEdits(m).Apply(db, func(tx *bbolt.Tx) error { return dbcheck.TakeOver(tx, standIn) })
}
