package backup

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// fetchDir is a directory of package fetchdir, with the plain snapshots of fetched backups. NAME.db is a snapshot, and
// NAME.REVISION.db one that was built from it and its segments. RUN.SUM.json says what a run has chosen, so that all of
// the run uses what its plan has shown.
type fetchDir string

func OpenFetchDir(parent string) (fetchDir, error) {
	dir, err := fetchdir.Open(parent)
	return fetchDir(dir), err
}

func (d fetchDir) path(b Backup) string { return filepath.Join(string(d), b.Name+".db") }

// choicePath returns the file with the choice of a run for these arguments.
func (d fetchDir) choicePath(run string, a FetchArgs) string {
	sum := sha256.Sum256([]byte(a.asName() + "\n" + plans.ValueOr(a.Place, "")))
	return filepath.Join(string(d), fmt.Sprintf("%s.%x%s", run, sum[:4], fetchdir.ChoiceEnding))
}

// has reports whether the snapshot of the backup is there.
func (d fetchDir) has(ctx context.Context, l engine.Look, b Backup) bool {
	return useIfIntact(ctx, l.Kept, d.path(b), b.Snapshot)
}

// hasFetched is has for the snapshot that a plan has fetched or built.
func (d fetchDir) hasFetched(ctx context.Context, l engine.Look, f Fetched) bool {
	if f.Built != nil {
		return useIfIntact(ctx, l.Kept, f.Path, f.Built.Snapshot)
	}
	return d.has(ctx, l, f.Backup)
}

// useIfIntact holds a file, and reads it once in a command.
func useIfIntact(ctx context.Context, k *engine.Kept, path string, want Sum) bool {
	if fetchdir.Hold(k, path) != nil {
		return false
	}
	if known, ok := memo.Get[memo.SHA256](k, memo.Stamp(ctx, nil, path)); ok {
		return string(known) == want.SHA256
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || info.Size() != want.Size {
		return false
	}
	stamp := memo.Stamp(ctx, nil, path)
	sums, err := dbrows.ComputeSums(ctx, f, want.Size)
	if err != nil {
		return false
	}
	noteSums(k, stamp, sums)
	return sums.File == want.SHA256
}

// noteSums spares later tasks of the command a pass over the file with this stamp.
func noteSums(k *engine.Kept, stamp string, sums dbrows.Sums) {
	memo.Put(k, stamp, memo.SHA256(sums.File))
	memo.Put(k, stamp, sums)
}

// CheckSpace returns an error if a snapshot of this size does not fit.
func (d fetchDir) CheckSpace(l engine.Look, bytes int64) error {
	free, err := FreeSpace(string(d))
	if err == nil && free < bytes && l.StateDir != "" {
		_ = Tidy(l.StateDir) // a killed command may have left the space taken; the end of the command reports an error
		free, err = FreeSpace(string(d))
	}
	if err == nil && free < bytes {
		return fmt.Errorf("the snapshot needs %s, but %s has only %s free. Free up space there, or set XDG_STATE_HOME to a directory on another disk",
			size.Format(bytes), d, size.Format(free))
	}
	return err
}

// recall returns the choice that was remembered in the file.
func recall(path string) (f Fetched, ok bool) {
	text, err := os.ReadFile(path)
	return f, err == nil && json.Unmarshal(text, &f) == nil && f.Name != ""
}

func remember(path string, f Fetched) error {
	text, err := json.Marshal(f)
	if err != nil {
		return err
	}
	return journal.ReplaceFile(path, text)
}
