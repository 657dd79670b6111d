package history

import (
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Folder returns the folder of a run.
func Folder(stateDir, id string) string { return filepath.Join(stateDir, "runs", id) }

var unsafeInName = lazyregexp.New(`[^A-Za-z0-9.-]+`)

// SafeName returns a text as the name of a file in the state folder.
func SafeName(text string) string { return unsafeInName.ReplaceAllString(text, "_") }

// BeganName is the file in a run's folder with the second in which the run began, if the second in
// its ID would put the run before others that began earlier.
const BeganName = "began"

// HasNoRecord reports whether the process of the run in dir has ended before its first record, and so
// before it changed anything. The caller has the cluster's lock, so no process begins it now.
func HasNoRecord(dir string) bool {
	payloads, err := journal.Read(dir)
	return len(payloads) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) && !journal.InUse(dir)
}

// copiesDir is the subfolder for the files that a run has read.
const copiesDir = "sources"

// copyName returns the name of a file's copy there.
func copyName(name string) string {
	return SafeName(strings.TrimLeft(name, "./"))
}

// Source returns the run's copy of a file, by the name under which the file was read. If
// there is none, the error wraps fs.ErrNotExist.
func (r *Record) Source(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(r.Dir, copiesDir, copyName(name)))
}

// PlanName is the name of the saved plan in a run's folder.
const PlanName = "plan.json"

// PlanFile returns the saved form of the plan that the run carries out. The error wraps
// fs.ErrNotExist if the run has none.
func (r *Record) PlanFile() ([]byte, error) { return os.ReadFile(filepath.Join(r.Dir, PlanName)) }

// WriteCopies copies the source files into the run's folder, so that they can be read later as
// they were, and writes its own files that are not empty. All are written before the first has to
// reach the disk, since the disk then takes them together.
func WriteCopies(dir string, copies, own map[string][]byte) error {
	into := filepath.Join(dir, copiesDir)
	if len(copies) > 0 {
		if err := os.Mkdir(into, 0o700); err != nil {
			return err
		}
	}
	paths := map[string][]byte{}
	for _, name := range slices.Sorted(maps.Keys(copies)) {
		path := filepath.Join(into, copyName(name))
		if _, again := paths[path]; !again { // two names may differ only in special characters; their digests differ
			paths[path] = copies[name]
		}
	}
	for name, content := range own {
		if len(content) > 0 {
			paths[filepath.Join(dir, name)] = content
		}
	}
	var files []*os.File
	var err error
	for _, path := range slices.Sorted(maps.Keys(paths)) {
		f, oerr := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if oerr != nil {
			err = oerr
			break
		}
		files = append(files, f)
		if _, err = f.Write(paths[path]); err != nil {
			break
		}
	}
	for _, f := range files {
		if err == nil {
			err = f.Sync()
		}
		err = errors.Join(err, f.Close())
	}
	if err != nil || len(paths) == 0 {
		return err
	}
	if len(copies) > 0 {
		err = journal.SyncDir(into)
	}
	return errors.Join(err, journal.SyncDir(dir))
}

// Import writes the folder of a run that was recorded on another machine, so that OpenRun finds it.
// copies are the files that it has read, by name, and plan is its saved plan, which may be nil.
func Import(stateDir, id string, payloads []json.RawMessage, copies map[string][]byte, plan []byte) error {
	dir := Folder(stateDir, id)
	if err := journal.Write(dir, payloads); err != nil {
		return err
	}
	return WriteCopies(dir, copies, map[string][]byte{PlanName: plan})
}

// ownerName is the file in a run's folder that says whose the run is.
const ownerName = "owner"

// NoteOwner writes into the folder of a mirrored run whose it is now. The text follows "belongs to".
func NoteOwner(stateDir, id, owner string) error {
	return journal.ReplaceFile(filepath.Join(Folder(stateDir, id), ownerName), []byte(owner))
}

// RefuseCopy returns an error if the run may have gone on elsewhere. To resume or abort it from this
// folder could then undo what has ended well.
func (r *Record) RefuseCopy() error {
	if !r.Mirrored || r.State == RunOK || r.State == RunAborted {
		return nil
	}
	owner, _ := os.ReadFile(filepath.Join(r.Dir, ownerName)) // without it, the journal says enough
	return outcome.Errorf(outcome.ErrLeftBehind, "run %s belongs to %s, and this directory is only a copy that may be out of date. "+
		"%s shows which worker has the run; `fleet resume` and `fleet abort` continue or close it",
		r.Identity.ID, cmp.Or(prose.OneLine(string(owner)), "the workers of fleet run "+r.Fleet), advice.Inline("fleet", "status", r.Fleet))
}
