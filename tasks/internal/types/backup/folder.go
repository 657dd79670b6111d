package backup

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

// folderOf returns the folder with the snapshots of a cluster. dir may be nil.
func folderOf(l engine.Look, dir *string) (string, error) {
	switch {
	case dir != nil:
		return filepath.Join(*dir, l.Cluster.Name), nil
	case l.StateDir == "":
		return "", errors.New("this command has no state directory to keep a snapshot in")
	}
	return filepath.Join(l.StateDir, "backup", l.Cluster.Name), nil
}

// localSnapshot is what an earlier run has left.
type localSnapshot struct {
	Run   string `json:"run"`
	Bytes int64  `json:"bytes"`
	Tried bool   `json:"tried"` // its snapshot is complete, and an etcd has run with it

	written time.Time // its latest file
}

var runID = lazyregexp.New(`^\d{8}T\d{6}Z-[0-9a-f]+$`)

// localSnapshots lists what other runs have left in the folder, newest first.
func localSnapshots(folder, run string) ([]localSnapshot, error) {
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all []localSnapshot
	for _, e := range entries {
		if !e.IsDir() || e.Name() == run || !runID.MatchString(e.Name()) {
			continue
		}
		o := localSnapshot{Run: e.Name()}
		_ = filepath.WalkDir(filepath.Join(folder, o.Run), func(_ string, f fs.DirEntry, err error) error {
			if err != nil {
				return nil // it is being removed
			}
			if info, err := f.Info(); err == nil && info.Mode().IsRegular() {
				o.Bytes += info.Size()
				if at := info.ModTime(); at.After(o.written) {
					o.written = at
				}
			}
			return nil
		})
		_, err := os.Stat(filepath.Join(folder, o.Run, backup.SnapshotName+".trial.json"))
		o.Tried = err == nil
		all = append(all, o)
	}
	slices.SortFunc(all, func(a, b localSnapshot) int { // the names begin with a time, but of the plan
		return cmp.Or(b.written.Compare(a.written), cmp.Compare(b.Run, a.Run))
	})
	return all, nil
}

// superfluous returns those that have to go before another snapshot is taken. The newest one that
// was tried stays, as long as there is room for three more like it.
func superfluous(all []localSnapshot, free int64) []localSnapshot {
	keep := slices.IndexFunc(all, func(o localSnapshot) bool { return o.Tried })
	if keep < 0 || free < 3*all[keep].Bytes {
		return all
	}
	return slices.Delete(slices.Clone(all), keep, keep+1)
}

func removeLocal(folder string, all []localSnapshot) error {
	for _, o := range all {
		if err := os.RemoveAll(filepath.Join(folder, o.Run)); err != nil {
			return err
		}
	}
	return nil
}

// localBytes adds up the sizes.
func localBytes(all []localSnapshot) (sum int64) {
	for _, o := range all {
		sum += o.Bytes
	}
	return sum
}
