package files

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// entry is a name in an open directory.
type entry struct {
	dirfd int
	name  string
}

func (e entry) lstat() (st unix.Stat_t, err error) {
	err = unix.Fstatat(e.dirfd, e.name, &st, unix.AT_SYMLINK_NOFOLLOW)
	return st, err
}

// checkAbsent returns EEXIST if the entry exists, even as a dangling link.
func (e entry) checkAbsent() error {
	_, err := e.lstat()
	if err == nil {
		return unix.EEXIST
	}
	if errors.Is(err, unix.ENOENT) {
		return nil
	}
	return err
}

// renameNew renames from to to unless to exists. NFS, CephFS and many FUSE file systems cannot do that in one call.
// The function rename_to of package ssh has the same fallbacks, so local and remote writers exclude each other.
func renameNew(ctx context.Context, from, to entry) error {
	err := renameExclusive(from, to)
	isUnsupported := errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported)
	if !isUnsupported {
		return err
	}
	source, err := from.lstat()
	if err != nil {
		return err
	}
	if source.Mode&unix.S_IFMT == unix.S_IFDIR { // a directory can replace only an empty directory, so no data is at risk
		return renameIfAbsent(from, to)
	}
	err = unix.Linkat(from.dirfd, from.name, to.dirfd, to.name, 0)
	if errors.Is(err, unix.EEXIST) {
		return err
	}
	if err != nil { // file systems without hard links have no common error, and any other cause also fails the rename
		return renameLocked(ctx, from, to)
	}
	if err := unix.Unlinkat(from.dirfd, from.name, 0); err != nil {
		return fmt.Errorf("%w: the file has its new name, but the old name was not removed: %w", conn.ErrOutcomeUnknown, err)
	}
	return nil
}

func renameIfAbsent(from, to entry) error {
	if err := to.checkAbsent(); err != nil {
		return err
	}
	return unix.Renameat(from.dirfd, from.name, to.dirfd, to.name)
}

// lockPatience is how long a rename waits for other renames into the same directory.
const lockPatience = 30 * time.Second

// renameLocked locks the target directory, so that no other writer gets between the test and the rename. Unlike a lock
// file or an empty placeholder, the lock leaves nothing behind if the process is killed.
func renameLocked(ctx context.Context, from, to entry) error {
	ctx, cancel := context.WithTimeoutCause(ctx, lockPatience, errors.New("another process keeps the target directory locked; lslocks shows which one"))
	defer cancel()
	for {
		err := unix.Flock(to.dirfd, unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			defer unix.Flock(to.dirfd, unix.LOCK_UN)
			return renameIfAbsent(from, to)
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return fmt.Errorf("the file system supports neither hard links nor locks, so a file could be overwritten; use another file system: %w", err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(5 * time.Millisecond):
		}
	}
}
