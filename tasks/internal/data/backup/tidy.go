package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
)

// A backup that does not finish leaves its snapshot, for a resume and because it may be the only copy. When its command
// has ended, the snapshot is packed for each destination that lacks it, and the plain file is removed. A resume can store
// these files without a private key.

// Tidy removes the plain data that ended commands have left in a state directory. What has to stay is encrypted if
// the backup destinations allow that. The files of a command that is still at work are left alone.
func Tidy(stateDir string) error { return fetchdir.Tidy(stateDir, tidySnapshot) }

// PendingBackup tells a later command what to do with a snapshot, since that command may have no inventory.
type PendingBackup struct {
	Snapshot   string              `json:"snapshot"`
	Recipients map[string][]string `json:"recipients"` // by destination; none for plain text
}

// StoredMark returns the empty file that says that a destination has the snapshot.
func StoredMark(snapshot, place string) string { return PackedFile(snapshot, place) + ".stored" }

// IsOfBegin reports whether a path is one that etcd_backup_begin returns. Only then is its directory etcdplay's own.
func IsOfBegin(snapshot string) bool {
	return filepath.Base(snapshot) == SnapshotName && engine.IsRunID(filepath.Base(filepath.Dir(snapshot)))
}

var errNotPending = errors.New("it does not describe the snapshot of a backup")

func readPending(file string) (p PendingBackup, err error) {
	text, err := os.ReadFile(file)
	if err == nil && (json.Unmarshal(text, &p) != nil || !IsOfBegin(p.Snapshot)) {
		err = errNotPending
	}
	return p, err
}

// FindOnlyCopy returns the file on this machine with the backup of a run that no destination has; "" if there is none.
// Unless its name ends with .db, it is compressed with zstd and encrypted with age.
func FindOnlyCopy(stateDir, run string) string {
	p, err := readPending(fetchdir.Locate(stateDir, run+fetchdir.BackupEnding))
	lacking := p.listLacking()
	if err != nil || len(lacking) < len(p.Recipients) {
		return ""
	}
	files := lists.Map(lacking, func(place string) string { return PackedFile(p.Snapshot, place) })
	if file := lists.Find(append([]string{p.Snapshot}, files...), Exists); file != nil {
		return *file
	}
	return ""
}

func tidySnapshot(file string, isRunOpen bool) (stays bool, err error) {
	p, err := readPending(file)
	if errors.Is(err, errNotPending) {
		return false, nil // the next backup removes the snapshot
	} else if err != nil {
		return false, err
	}
	dir := filepath.Dir(p.Snapshot)
	if !Exists(dir) {
		return false, nil
	}
	record, _, unread := snaprecord.Read(p.Snapshot)
	lacking := p.listLacking()
	isOnlyCopy := unread == nil && len(lacking) == len(p.Recipients)
	if !isRunOpen && !isOnlyCopy {
		defer os.Remove(filepath.Dir(dir)) // unless it has other runs
		return false, os.RemoveAll(dir)
	}
	keep := []string{snaprecord.Path(p.Snapshot), snaprecord.TrialPath(p.Snapshot), snaprecord.PackedMark(p.Snapshot)}
	for place := range p.Recipients {
		keep = append(keep, StoredMark(p.Snapshot, place))
		if slices.Contains(lacking, place) {
			keep = append(keep, PackedFile(p.Snapshot, place), PackedFile(p.Snapshot, place)+".json")
		}
	}
	isPlainAnyway := len(p.Recipients) == 0 || slices.ContainsFunc(lacking, func(place string) bool { return len(p.Recipients[place]) == 0 })
	if isPlainAnyway {
		return true, removeAllBut(dir, append(keep, p.Snapshot))
	}
	if err := removeAllBut(dir, append(keep, p.Snapshot)); err != nil || !Exists(p.Snapshot) { // the packed files need the space
		return true, err
	}
	if unread == nil {
		err = p.packFor(lacking, SavedSum(record))
	}
	if err != nil && isOnlyCopy {
		return true, fmt.Errorf("%s is the only copy of a backup, and stays unencrypted: %w", p.Snapshot, err)
	}
	return true, os.Remove(p.Snapshot) // a resume fetches it from a destination, or advises a new backup
}

// listLacking returns the destinations that do not have the snapshot.
func (p PendingBackup) listLacking() (places []string) {
	for place := range p.Recipients {
		if !Exists(StoredMark(p.Snapshot, place)) {
			places = append(places, place)
		}
	}
	slices.Sort(places)
	return places
}

func (p PendingBackup) packFor(places []string, sum Sum) error {
	ctx := context.Background() // the command's own has ended
	if err := journal.ReplaceFile(snaprecord.PackedMark(p.Snapshot), nil); err != nil {
		return err
	}
	for _, place := range places {
		file := PackedFile(p.Snapshot, place)
		if _, ok := FindPacked(ctx, file, sum, p.Recipients[place]); !ok {
			if _, err := Pack(ctx, p.Snapshot, file, p.Recipients[place], nil, nil, func(int64) {}); err != nil {
				return err
			}
		}
		if err := syncFile(file); err != nil {
			return err
		}
		if err := syncFile(file + ".json"); err != nil {
			return err
		}
	}
	return nil
}

func syncFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func removeAllBut(dir string, keep []string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !slices.Contains(keep, path) {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

func Exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
