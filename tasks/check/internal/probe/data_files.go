package probe

import (
	"context"
	"strconv"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// holdersScript prints the processes other than $1 that hold a lock on the database $2. An inode in /proc/locks may be
// that of a file on another device, so the holder has to have the database open.
const holdersScript = `db=$SANDBOX_ROOT$2
for holder in $(awk -v inode=":$(stat -Lc %i "$db")$" '$2 == "FLOCK" && $6 ~ inode { print $5 }' /proc/locks); do
	[ "$holder" != "$1" ] || continue
	for fd in "/proc/$holder/fd/"*; do
		[ "$fd" -ef "$db" ] && echo "$holder $(cat "/proc/$holder/comm")" && break
	done
done`

// DataFiles is what happens in the directory of a database at one moment.
type DataFiles struct {
	work   proc.Work
	holder facts.Program
}

// ReadDataFiles is apart from TakeSample, since it may hang with the disk.
func (h Host) ReadDataFiles(ctx context.Context, pid int) (files DataFiles) {
	var reading sync.WaitGroup
	reading.Go(func() { files.work, _ = proc.ReadWork(ctx, h.Reader, pid) }) // without an answer, no file grows
	for _, line := range h.query(ctx, holdersScript, strconv.Itoa(pid), rawformat.DefaultDirs(h.DataDir).Database()) {
		w := words(strings.SplitN(line, " ", 2))
		files.holder = facts.Program{PID: int(w.number(0)), Name: w.text(1)}
	}
	reading.Wait()
	return files
}

// NoteDataFiles adds to an activity what has happened between two readings.
func NoteDataFiles(a *facts.Activity, first, last DataFiles) {
	if first.holder == last.holder {
		a.LockedBy = last.holder
	}
	before, after := first.work, last.work
	a.Snapshot = facts.Growth{Size: after.Snapshot.Size, Added: after.Snapshot.AddedSince(before.Snapshot)}
	a.Defrag = facts.Growth{Size: after.Defrag.Size, Added: after.Defrag.AddedSince(before.Defrag)}
}
