package retention

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
)

// IsNearlyFull reports whether the disk of the state folder may lack the room for a run's folder.
func IsNearlyFull(state string) bool {
	var st syscall.Statfs_t
	return syscall.Statfs(state, &st) == nil && uint64(st.Bavail)*uint64(st.Bsize) < 8*journal.Reserve
}

// FreeReserves takes the reserve from the backups that have failed, and from runs like them. A run that
// may have changed a cluster keeps its own, since it has to be resumed on a full disk too.
func FreeReserves(state string) {
	all, _ := runs.Runs(state) // the run reports what is wrong with the folder
	for _, r := range all {
		if r.Apart && r.State != runs.RunGoing {
			giveUpReserve(r.Dir)
		}
	}
}

// giveUpReserve keeps the time of the file, by which runs of one second are ordered. An error only leaves
// the space in use.
func giveUpReserve(dir string) {
	path := filepath.Join(dir, "reserve")
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Size() > 0 && os.Truncate(path, 0) == nil {
		_ = os.Chtimes(path, time.Time{}, info.ModTime())
	}
}

// IsFull reports whether an error says that the state folder is full.
func IsFull(err error) bool {
	return errors.Is(err, runs.ErrState) && (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT))
}

// ExplainFull adds to the error of a run on a full disk what can be done. It removes the folder of a run
// that has not got as far as its first record.
func ExplainFull(state, id string, cause error) error {
	dir := runs.Folder(state, id)
	if lines, err := journal.Read(dir); len(lines) == 0 && (err == nil || errors.Is(err, os.ErrNotExist)) && !journal.InUse(dir) {
		_ = removeFolder(dir) // it is of no use
	}
	var text strings.Builder
	text.WriteString(fmt.Sprintf("The disk of the state directory %s is full. %s removes old records, if it is run by this user with the same HOME and XDG_STATE_HOME.", state, advice.Inline("purge", "--older-than", "7d")))
	for _, pattern := range []string{"backup/*/*/snapshot.db", "fetched/*.db"} {
		files, _ := filepath.Glob(filepath.Join(state, pattern)) // the pattern is correct
		for _, file := range files[:min(len(files), 3)] {
			if info, err := os.Lstat(file); err == nil {
				text.WriteString(fmt.Sprintf("\n\n%s uses %s. It is the snapshot of a backup or restore that did not finish: move it to another disk, or delete it if you do not need it.", file, size.Format(info.Size())))
			}
		}
	}
	return fmt.Errorf("%w.\n\n%s\n\nTo continue at once, set XDG_STATE_HOME to a directory on another disk. "+
		"etcdplay finds unfinished runs there only if you copy the state directory into it", cause, text.String())
}
