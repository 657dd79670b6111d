package capacity

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

//go:embed disks.sh
var disksScript string

// readTimeout is for a disk that hangs. Only metadata is read.
const readTimeout = 30 * time.Second

// disk is a file system that gets the database, the WAL, or both.
type disk struct {
	hasDatabase, hasWAL bool

	free       int64 // bytes for any user, including what the plan deletes first
	reserved   int64 // further bytes for root
	compresses bool
	old        []entry // etcd's data on it, the least valuable first
	spares     []entry // directories on other file systems, with their free space
}

// share returns how much of a database and a WAL goes to the disk.
func (d disk) share(database, wal int64) (bytes int64) {
	if d.hasDatabase {
		bytes += database
	}
	if d.hasWAL {
		bytes += wal
	}
	return bytes
}

// entry is one line of disksScript.
type entry struct {
	kind, device, path string
	bytes              int64
}

// readDisks returns the member's file systems. If there is plenty of space, it returns none, after one round trip.
func (s *survey) readDisks(ctx context.Context) ([]disk, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	databaseAt, walAt := s.locate(rawformat.DefaultDirs(s.member.DataDir).SnapDir()), s.locate(s.member.WALDir)
	var walFree uint64
	var walErr error
	var reading sync.WaitGroup
	reading.Go(func() { walFree, walErr = s.Host.FreeBytes(ctx, walAt) })
	databaseFree, databaseErr := s.Host.FreeBytes(ctx, databaseAt)
	reading.Wait()
	if err := cmp.Or(databaseErr, walErr); err != nil {
		return nil, err
	}
	shared := disk{hasDatabase: true, hasWAL: true, free: int64(min(databaseFree, walFree))}
	if shared.free >= s.wantedOn(shared) {
		return nil, nil
	}
	entries, err := s.readEntries(ctx, databaseAt, walAt)
	if err != nil {
		return nil, err
	}
	ofDatabase, ofWAL, rest := entries[0], entries[1], entries[2:]
	for i, e := range rest {
		if e.kind == "spare" { // it may be the member's other file system
			rest[i].bytes -= s.wantedOn(disk{hasDatabase: e.device == ofDatabase.device, hasWAL: e.device == ofWAL.device})
		}
	}
	// One device can have several limits: project quotas, or the file systems that a rehearsal imitates.
	haveOneLimit := max(databaseFree, walFree)-min(databaseFree, walFree) < walFile
	if ofDatabase.device == ofWAL.device && haveOneLimit {
		return []disk{s.complete(shared, ofDatabase, rest)}, nil
	}
	return []disk{
		s.complete(disk{hasDatabase: true, free: int64(databaseFree)}, ofDatabase, rest),
		s.complete(disk{hasWAL: true, free: int64(walFree)}, ofWAL, rest),
	}, nil
}

// locate returns a path of the host as it is now, on the file system that dir has after the planned changes.
func (s *survey) locate(dir string) string {
	switch state, origin, _ := s.planned.Look(dir); {
	case state == world.Moved:
		return origin
	case dir != "/" && (state == world.Absent || state == world.Dir):
		return s.locate(path.Dir(dir))
	}
	return dir
}

// readEntries runs disksScript. The first two entries are the file systems of the two paths.
func (s *survey) readEntries(ctx context.Context, databaseAt, walAt string) (entries []entry, err error) {
	argv := []string{"sh", "-c", disksScript, "sh", databaseAt, walAt, s.member.DataDir, s.member.WALDir}
	r, err := s.Host.Query(ctx, conn.Command{Argv: append(argv, s.planned.ListDeleted()...), Unaffected: true})
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(r.Stdout)) {
		fields := strings.SplitN(strings.TrimSuffix(line, "\n"), " ", 4)
		if len(fields) < 4 {
			return nil, fmt.Errorf("unexpected output of stat or du: %q", line)
		}
		kib, err := strconv.ParseInt(fields[2], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the size of %s cannot be read: %.200s", fields[3], r.Stderr)
		}
		entries = append(entries, entry{kind: fields[0], device: fields[1], bytes: kib << 10, path: fields[3]})
	}
	if r.ExitCode != 0 || len(entries) < 2 {
		return nil, fmt.Errorf("the file systems cannot be read: %.200s", r.Stderr)
	}
	return entries, nil
}

// complete adds to a disk what disksScript has found.
func (s *survey) complete(d disk, own entry, entries []entry) disk {
	d.reserved, d.compresses = own.bytes, own.kind == "compressing"
	for _, e := range entries {
		isDeleted := slices.ContainsFunc(s.planned.ListDeleted(), func(dir string) bool { return strings.HasPrefix(e.path+"/", dir+"/") })
		switch {
		case e.kind == "spare" && e.device != own.device:
			d.spares = append(d.spares, e)
		case e.kind == "spare", e.device != own.device:
		case e.kind == "deleted":
			d.free += e.bytes
		case !isDeleted:
			d.old = append(d.old, e)
		}
	}
	return d
}
