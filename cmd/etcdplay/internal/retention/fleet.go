package retention

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// fleetRun is the folder of a fleet run. On a worker it has only logs.
type fleetRun struct {
	dir     string
	written time.Time
	// isOpen says that it may be resumed, and needsRuns that this would repeat changes whose records are gone.
	isOpen, needsRuns bool
	spare             []string // the logs of clusters that are done
	hasOthers         bool     // there are other logs
}

// readFleet reads the folder of a fleet run. open has the runs that are not over.
func readFleet(state, id string, open []*Run) fleetRun {
	folder := fleetRun{dir: fleet.Folder(state, id)}
	var unfinished []string
	switch f, err := fleet.Read(state, id); {
	case errors.Is(err, runs.ErrInput): // it has no journal
	case err != nil, !f.IsUnattended:
		folder.isOpen, folder.needsRuns = true, true
		return folder
	case !f.Dry && !f.State().IsFinal():
		folder.isOpen, folder.needsRuns, unfinished = true, f.Changes, f.ListUnfinished()
	}
	for _, r := range open {
		if r.fleet == id {
			unfinished = append(unfinished, r.Cluster)
		}
	}
	entries, _ := os.ReadDir(folder.dir) // the removal reports what is wrong with it
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.ModTime().After(folder.written) {
			folder.written = info.ModTime()
		}
		switch cluster, isLog := strings.CutSuffix(e.Name(), ".log"); {
		case !isLog:
		case folder.needsRuns || slices.Contains(unfinished, cluster) || isLocked(filepath.Join(folder.dir, e.Name())):
			folder.hasOthers = true
		default:
			folder.spare = append(folder.spare, e.Name())
		}
	}
	return folder
}

func (f fleetRun) isOver() bool { return !f.isOpen && !f.hasOthers }

// remove removes the folder, or of an open fleet run the logs of the clusters that are done.
func (f fleetRun) remove() error {
	if f.isOver() {
		return removeFolder(f.dir)
	}
	if !f.needsRuns {
		giveUpReserve(f.dir)
	}
	var errs []error
	for _, log := range f.spare {
		if err := os.Remove(filepath.Join(f.dir, log)); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// isLocked reports whether the process of a job writes to this log, or whether that is not known.
func isLocked(log string) bool {
	release, ok := tryLock(log)
	release()
	return !ok
}

// tryLock locks a file or a folder, unless another process has. The caller has to call release.
func tryLock(path string) (release func(), ok bool) {
	const flags = syscall.O_CLOEXEC | syscall.O_NOFOLLOW
	fd, err := syscall.Open(path, syscall.O_RDWR|flags, 0) // NFS locks a file exclusively only if it is open for writing
	if err != nil {
		fd, err = syscall.Open(path, syscall.O_RDONLY|flags, 0)
	}
	if err != nil {
		return func() {}, false
	}
	return func() { _ = syscall.Close(fd) }, syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB) == nil // nothing was written
}
