package fetchdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/scratch"
)

// plannedFor is how long the choice of a plan is remembered: a saved one may be carried out later, and
// then uses the backup that it names, although there are newer ones.
const plannedFor = 30 * 24 * time.Hour

// BackupTidier deals with the snapshot that a file RUN.backup describes. It reports whether anything of that stays.
type BackupTidier func(file string, isRunOpen bool) (stays bool, err error)

// Tidy removes the files that no command holds, and that need not stay.
func Tidy(stateDir string, tidyBackup BackupTidier) error {
	if !filepath.IsAbs(stateDir) { // the command has none
		return nil
	}
	entries, _ := os.ReadDir(Locate(stateDir, "")) // usually there is no such directory
	names := map[string][]string{}
	for _, e := range entries {
		if e.IsDir() {
			scratch.RemoveUnused(Locate(stateDir, e.Name()))
		} else {
			names[ownerOf(e.Name())] = append(names[ownerOf(e.Name())], e.Name())
		}
	}
	var errs []error
	for name, files := range names {
		errs = append(errs, owner{stateDir, name, tidyBackup}.tidy(files))
	}
	return errors.Join(errs...)
}

type owner struct {
	stateDir, name string
	tidyBackup     BackupTidier
}

func (o owner) tidy(names []string) error {
	lockName := o.name + lockEnding
	lock, err := scratch.Take(Locate(o.stateDir, lockName))
	switch {
	case errors.Is(err, scratch.ErrInUse):
		return nil
	case err == nil:
		defer lock.Close() // nothing was written
		defer os.Remove(lock.Name())
	case exists(Locate(o.stateDir, lockName)):
		return err
	} // else the disk is too full for a lock file, so no command has one
	var errs []error
	state := o.readState()
	for _, name := range lists.Without(names, lockName) {
		file := Locate(o.stateDir, name)
		stays, err := o.mayStay(file, state)
		if !stays && err == nil {
			err = os.Remove(file)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// runState is what has become of the run with the owner's name.
type runState int

const (
	notBegun runState = iota
	open
	closed
)

func (o owner) readState() runState {
	if !engine.IsRunID(o.name) || !exists(runs.Folder(o.stateDir, o.name)) {
		return notBegun
	}
	r, err := runs.OpenRun(o.stateDir, o.name)
	switch {
	case err != nil: // it may be readable again later
		return open
	case r.State == runs.RunNotBegun:
		return notBegun
	case r.State == runs.RunOK, r.State == runs.RunAborted, r.TakenOverBy != nil:
		return closed
	}
	return open
}

func (o owner) mayStay(file string, state runState) (bool, error) {
	switch {
	case strings.HasSuffix(file, BackupEnding):
		return o.tidyBackup(file, state == open)
	case strings.HasSuffix(file, ChoiceEnding) && state == notBegun:
		info, err := os.Stat(file)
		return err == nil && time.Since(info.ModTime()) < plannedFor, err
	case strings.HasSuffix(file, KeptEnding):
		return state == open && !exists(file+encryptedEnding), nil
	case strings.HasSuffix(file, ChoiceEnding), strings.HasSuffix(file, KeptEnding+encryptedEnding):
		return state == open, nil
	}
	return false, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
