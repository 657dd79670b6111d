// Package fetchdir has the directory fetched in the state directory, where commands keep a cluster's values in files that
// need a name. It decides how long each file stays. It must not know what the values are, nor where they come from.
//
// A file belongs to the owner that its name begins with, up to the first dot: a run, or a backup. A command locks
// OWNER.lock with Hold. Once no command has that lock, Tidy removes the owner's files, except for these:
//
//	RUN.*.json      what a plan has chosen, without values; until its run is closed, or for plannedFor
//	RUN.*.keys      what the run cannot fetch again; while the run is open, unless there is an encrypted copy
//	RUN.*.keys.age  that copy; while the run is open
//	RUN.backup      where a backup has its snapshot; as long as the caller of Tidy says
package fetchdir

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/scratch"
)

// The endings of the files that may outlast a command.
const (
	ChoiceEnding = ".json"
	KeptEnding   = ".keys"
	BackupEnding = ".backup"

	encryptedEnding = ".age"
	lockEnding      = ".lock"
)

// SalvageEnding follows the run's ID in the names of the files that a run has salvaged from a host.
func SalvageEnding(cluster, host string) string {
	sum := sha256.Sum256([]byte(cluster + "\n" + host))
	return fmt.Sprintf(".salvage-%x", sum[:4])
}

// Locate returns the path of a file in the directory; with "", that of the directory.
func Locate(stateDir, name string) string { return filepath.Join(stateDir, "fetched", name) }

// Open creates the directory, which only this user can enter, and returns its path.
func Open(stateDir string) (string, error) {
	if !filepath.IsAbs(stateDir) {
		return "", errors.New("this command has no state directory to keep the cluster's data in")
	}
	dir := Locate(stateDir, "")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return dir, os.Chmod(dir, 0o700)
}

// NewScratch returns a directory for the files of one step.
func NewScratch(stateDir string) (*scratch.Dir, error) {
	dir, err := Open(stateDir)
	if err != nil {
		return nil, err
	}
	return scratch.New(dir, "reading")
}

func ownerOf(name string) string {
	owner, _, _ := strings.Cut(strings.TrimPrefix(name, "."), ".") // a file that is being written begins with a dot
	return owner
}

// hold is a lock that ends with the command.
type hold struct {
	lock *os.File
	err  error
}

func (h hold) Close() error { return h.lock.Close() }

// Hold keeps Tidy from the files with the same owner as file, until k is closed. Without k, it has no effect.
func Hold(k *engine.Kept, file string) error {
	if k == nil {
		return nil
	}
	path := filepath.Join(filepath.Dir(file), ownerOf(filepath.Base(file))+lockEnding)
	held, _ := k.Get(path, func() io.Closer {
		lock, err := scratch.Share(path)
		return hold{lock, err}
	})
	return held.(hold).err
}

// Claim returns the path of one of the run's files, and holds all of these.
func Claim(l engine.Look, ending string) (string, error) {
	dir, err := Open(l.StateDir)
	if err != nil {
		return "", err
	}
	file := filepath.Join(dir, l.RunID+ending)
	return file, Hold(l.Kept, file)
}
