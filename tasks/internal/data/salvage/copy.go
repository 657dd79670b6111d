package salvage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/assemble"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// origin is the data of a member, on this machine or on a host.
type origin struct {
	Options
	host conn.Reader // nil for this machine
	tool *onhost.Tool
}

// copyData copies the files into the scratch directory, and names the copies in q. An etcd in a restart loop may write
// to the originals at any time. A copy with pages of different commits is the very damage that a salvage expects.
func copyData(ctx context.Context, l engine.Look, o Options, q *assemble.Request) (notes []string, err error) {
	l.Say("reading %s", o.Source())
	from, err := openOrigin(ctx, l, o)
	if err != nil {
		return nil, err
	}
	before, err := from.list(ctx)
	if err != nil {
		return nil, err
	}
	if err := checkSpace(q.Scratch, before); err != nil {
		return nil, err
	}
	for _, f := range before.Files {
		to := filepath.Join(q.Scratch, path.Base(f.Path))
		if err := from.copyFile(ctx, l, f, to); err != nil {
			return nil, fmt.Errorf("cannot copy %s: %w. If the disk has unreadable sectors, copy the files with ddrescue, and salvage the copy", f.Path, err)
		}
		f.addTo(q, to)
	}
	after, err := from.list(ctx)
	if !slices.Equal(before.Files, after.Files) {
		notes = append(notes, "the files changed while they were copied, so etcd is probably in a restart loop. Stop it, since a failed start can damage the database further")
	}
	if len(q.WAL) == 0 {
		notes = append(notes, before.WALDir+" has no WAL files. If etcd ran with --wal-dir, pass that directory to the salvage command with --wal-dir")
	}
	return notes, err
}

// addTo names the file in a request. at is its path on this machine.
func (f dataFile) addTo(q *assemble.Request, at string) {
	switch {
	case f.isDatabase() && q.IsIntact:
		q.Bases = append(q.Bases, assemble.Base{Path: at, Title: "the database"})
	case f.isDatabase():
		q.Database = at
	case f.isReceived():
		q.Bases = slices.Insert(q.Bases, 0, assemble.Base{Path: at, Title: "the leader's snapshot " + path.Base(f.Path), IsReceived: true})
	default:
		q.WAL = append(q.WAL, at)
	}
}

func openOrigin(ctx context.Context, l engine.Look, o Options) (from origin, err error) {
	from.Options = o
	if o.Host == "" {
		return from, nil
	}
	if from.host, err = l.At(ctx, o.Host); err != nil {
		return from, err
	}
	dataDir := l.Cluster.On(o.Host).DataDir
	live, run, isSetAside := strings.Cut(o.Dir, setAside)
	isOfMember := live == dataDir || live == path.Join(dataDir, "member")
	if o.WALDir == "" && isOfMember {
		_, h, err := inspect.ReadStart(ctx, l, o.Host)
		if err != nil && !errors.Is(err, conn.ErrNoUnit) {
			return from, err
		}
		if dirs := inspect.FindDirs(h.Next, dataDir); dirs.HasSeparateWAL() {
			from.WALDir = dirs.WAL
		}
		if from.WALDir != "" && isSetAside {
			from.WALDir = findAsideWAL(from.WALDir, live, setAside+run)
		}
	}
	from.tool, err = onhost.Find(ctx, from.host)
	return from, err
}

// setAside is between a directory's name and a run's ID, in the name under which a restore keeps the directory.
const setAside = ".before-"

// findAsideWAL returns where a restore has kept a WAL. One that was within the data has moved with it.
func findAsideWAL(wal, data, suffix string) string {
	if below, isWithin := strings.CutPrefix(wal, data+"/"); isWithin {
		return path.Join(data+suffix, below)
	}
	return wal + suffix
}

func (o origin) list(ctx context.Context) (l listing, err error) {
	q := listRequest{o.Dir, o.WALDir}
	if o.host == nil {
		l, err = listFiles(ctx, "", q)
	} else {
		err = o.tool.Ask(ctx, o.host, listVerb, q, &l)
	}
	switch {
	case err != nil:
		return l, fmt.Errorf("cannot read the data directory %s: %w", o.Source(), err)
	case l.IsInUse:
		return l, engine.Tag(fmt.Errorf("a running etcd has %s open. Stop that etcd first", o.Source()), ErrInUse)
	case len(l.Files) == 0:
		return l, fmt.Errorf("%s is not a data directory of etcd: it has neither member/snap/db nor WAL files", o.Source())
	}
	return l, nil
}

func (o origin) open(ctx context.Context, file string) (io.ReadCloser, error) {
	if o.host == nil {
		return os.Open(file)
	}
	return conn.Stream(ctx, o.host, file), nil
}

func (o origin) copyFile(ctx context.Context, l engine.Look, f dataFile, to string) error {
	l.Say("copying %s", f.Path)
	source, err := o.open(ctx, f.Path)
	if err != nil {
		return err
	}
	defer source.Close() // nothing was written
	target, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	for done := int64(0); err == nil && ctx.Err() == nil; {
		var n int64
		n, err = io.CopyN(target, source, 8<<20)
		done += n
		l.Progress(done, max(done, f.Size))
	}
	if err == io.EOF {
		return target.Close()
	}
	return errors.Join(err, ctx.Err(), target.Close())
}

// checkSpace wants room for the copy, for the private etcd's data, and for the snapshot.
func checkSpace(scratch string, l listing) error {
	needed := int64(128 << 20) // the WAL files that etcd allocates
	for _, f := range l.Files {
		needed += 3 * f.Size
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(scratch, &disk); err != nil {
		return fmt.Errorf("%s: %w", scratch, err)
	}
	if free := int64(disk.Bavail) * int64(disk.Bsize); free < needed {
		return fmt.Errorf("the salvage needs %s in %s, which has %s free. Free up space there, or run the salvage command with --out on another disk",
			size.Format(needed), filepath.Dir(scratch), size.Format(free))
	}
	return nil
}
