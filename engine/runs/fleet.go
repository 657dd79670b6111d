package runs

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Fleet is the fleet run that a run is a part of.
type Fleet struct {
	ID string
	// Mirror is that of journal.Journal; nil if only this machine has the journal. With one, another
	// machine may take the run over at any time, and the folder here is only a copy.
	Mirror func(payload []byte) error
}

// slowMirror is how long the second copy of an intent may take before what the guard has seen is too
// old to act on.
const slowMirror = 2 * time.Second

// ErrLeftBehind is wrapped if a run's folder is only a copy.
var ErrLeftBehind = errors.New("the run belongs to a fleet")

// ownerName is the file in a run's folder that says whose the run is.
const ownerName = "owner"

// NoteOwner writes into the folder of a mirrored run whose it is now. The text follows "belongs to".
func NoteOwner(stateDir, id, owner string) error {
	f, err := os.CreateTemp(runDir(stateDir, id), ownerName)
	if err != nil {
		return err
	}
	_, err = f.WriteString(owner)
	return errors.Join(err, f.Close(), os.Rename(f.Name(), filepath.Join(runDir(stateDir, id), ownerName)))
}

// RefuseCopy returns an error if the run may have gone on elsewhere. To resume or abort it from this
// folder could then undo what has ended well.
func (r *Record) RefuseCopy() error {
	if !r.Mirrored || r.State == RunOK || r.State == RunAborted {
		return nil
	}
	owner, _ := os.ReadFile(filepath.Join(r.Dir, ownerName)) // without it, the journal says enough
	return errorf(ErrLeftBehind, "run %s belongs to %s, and this folder is only a copy that may be out of date. "+
		"%s shows which worker has the run; `fleet resume` and `fleet abort` continue or close it",
		r.Identity.ID, cmp.Or(oneLine(string(owner)), "the workers of fleet run "+r.Fleet), advice.Inline("fleet", "status", r.Fleet))
}

// Folder returns the folder of a run.
func Folder(stateDir, id string) string { return runDir(stateDir, id) }
