package salvage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

const listVerb = "salvage-list"

// lockPatience is how long an etcd may keep its database open and still count as being in a restart loop. It is
// longer by lockPatiencePerGiB, since a start that fails may first read the whole file.
const (
	lockPatience       = 3 * time.Second
	lockPatiencePerGiB = 20 * time.Second
)

type listRequest struct{ Dir, WALDir string }

// listing is the files of a member, with the paths that they have on its host.
type listing struct {
	Files   []dataFile
	WALDir  string
	IsInUse bool
}

type dataFile struct {
	Path     string
	Size     int64
	Modified int64
}

func (f dataFile) isDatabase() bool { return path.Base(f.Path) == "db" }

// isReceived reports whether the leader has sent this database, and etcd has not put it in place yet.
func (f dataFile) isReceived() bool { return strings.HasSuffix(f.Path, ".snap.db") }

func (f dataFile) isWAL() bool {
	_, _, ok := rawformat.ParseWALName(f.Path)
	return ok
}

// listFiles runs on the machine that has the data.
func listFiles(ctx context.Context, root onhost.Root, q listRequest) (l listing, err error) {
	for _, dir := range []string{q.Dir, cmp.Or(q.WALDir, q.Dir)} {
		info, err := os.Stat(root.Path(dir))
		if err != nil {
			return l, err
		}
		if !info.IsDir() {
			return l, fmt.Errorf("%s is not a directory", dir)
		}
	}
	member := path.Join(q.Dir, "member")
	if _, err := os.Stat(root.Path(member)); errors.Is(err, fs.ErrNotExist) {
		member = q.Dir
	}
	l.WALDir = cmp.Or(q.WALDir, path.Join(member, "wal"))
	if l.IsInUse, err = staysLocked(ctx, root.Path(path.Join(member, "snap/db"))); err != nil {
		return l, err
	}
	if err := l.add(root, path.Join(member, "snap"), func(f dataFile) bool { return f.isDatabase() || f.isReceived() }); err != nil {
		return l, err
	}
	err = l.add(root, l.WALDir, dataFile.isWAL)
	return l, err
}

func (l *listing) add(root onhost.Root, dir string, isWanted func(dataFile) bool) error {
	names, err := os.ReadDir(root.Path(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, name := range names {
		f := dataFile{Path: path.Join(dir, name.Name())}
		if !isWanted(f) {
			continue
		}
		info, err := os.Stat(root.Path(f.Path))
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file", f.Path)
		}
		f.Size, f.Modified = info.Size(), info.ModTime().UnixNano()
		l.Files = append(l.Files, f)
	}
	return nil
}

// staysLocked does not keep the lock, so that it does not delay a start.
func staysLocked(ctx context.Context, database string) (bool, error) {
	f, err := os.OpenFile(database, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close() // which ends the lock
	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	waiting, cancel := context.WithTimeout(ctx, lockPatience+time.Duration(info.Size()>>20)*lockPatiencePerGiB/1024)
	defer cancel()
	for errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		if !engine.Sleep(waiting, 10*time.Millisecond) {
			return true, ctx.Err()
		}
	}
	return false, nil
}
