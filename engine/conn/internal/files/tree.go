//go:build linux

package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// setAttr sets mode and owner of the file fd, which may be opened with O_PATH. A zero
// perm leaves the mode unchanged.
func setAttr(fd int, p string, perm uint32, own owner) error {
	if own.uid >= 0 || own.gid >= 0 {
		if err := unix.Fchownat(fd, "", own.uid, own.gid, unix.AT_EMPTY_PATH|unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return &fs.PathError{Op: "chown", Path: p, Err: err}
		}
	}
	if perm == 0 {
		return nil
	}
	// fchmod does not accept an O_PATH descriptor. The path in /proc always leads to the
	// file of the descriptor, even if p has been renamed.
	if err := unix.Chmod(fmt.Sprintf("/proc/self/fd/%d", fd), perm); err != nil {
		return &fs.PathError{Op: "chmod", Path: p, Err: err}
	}
	return nil
}

// SetAttr sets mode and owner of p, and with recursive the owner of everything below it,
// as conn.Host describes.
func (r *Root) SetAttr(ctx context.Context, p string, a conn.Attr, recursive bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	own, err := lookUpOwner(a, r.OwnOnly)
	if err != nil {
		return &fs.PathError{Op: "chown", Path: p, Err: err}
	}
	fd, err := r.open("chown", p, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return &fs.PathError{Op: "chown", Path: p, Err: err}
	}
	perm := uint32(a.Mode.Perm())
	if st.Mode&unix.S_IFMT == unix.S_IFLNK {
		perm = 0
	}
	isDir := st.Mode&unix.S_IFMT == unix.S_IFDIR
	if recursive && isDir && (own.uid >= 0 || own.gid >= 0) {
		changed := false
		err := walk(ctx, fd, p, st.Dev, func(dirfd int, name, p string, _ *unix.Stat_t) error {
			if err := unix.Fchownat(dirfd, name, own.uid, own.gid, unix.AT_SYMLINK_NOFOLLOW); err != nil {
				return &fs.PathError{Op: "chown", Path: p, Err: err}
			}
			changed = true
			return nil
		}, nil)
		if err != nil {
			return markPartlyDone(changed, err)
		}
	}
	return markPartlyDone(recursive && isDir, setAttr(fd, p, perm, own))
}

// visitFunc is called for the entry name of the directory dirfd. p is the entry's path.
type visitFunc func(dirfd int, name, p string, st *unix.Stat_t) error

// walk calls each for everything below the directory dirfd that is on the device dev: for
// the content of a directory before the directory itself, and for symbolic links, which
// it does not follow. It calls other, if that is not nil, for entries on other devices.
func walk(ctx context.Context, dirfd int, p string, dev uint64, each, other visitFunc) error {
	fd, err := unix.Openat(dirfd, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &fs.PathError{Op: "open", Path: p, Err: err}
	}
	dir := os.NewFile(uintptr(fd), p)
	defer dir.Close()
	entries, err := dir.Readdirnames(-1)
	if err != nil {
		return err
	}
	for _, name := range entries {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := walkEntry(ctx, fd, name, path.Join(p, name), dev, each, other); err != nil {
			return err
		}
	}
	return nil
}

func walkEntry(ctx context.Context, dirfd int, name, p string, dev uint64, each, other visitFunc) error {
	var st unix.Stat_t
	if err := unix.Fstatat(dirfd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // it was removed after the directory was read
		}
		return &fs.PathError{Op: "stat", Path: p, Err: err}
	}
	if st.Dev != dev {
		if other == nil {
			return nil
		}
		return other(dirfd, name, p, &st)
	}
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		sub, err := unix.Openat(dirfd, name, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
		if err != nil {
			return &fs.PathError{Op: "open", Path: p, Err: err}
		}
		err = walk(ctx, sub, p, dev, each, other)
		unix.Close(sub)
		if err != nil {
			return err
		}
	}
	return each(dirfd, name, p, &st)
}

// Remove removes the file or empty directory p, with recursive also everything below it.
// If something below it is on another file system, it removes nothing and the error wraps
// syscall.EXDEV.
func (r *Root) Remove(ctx context.Context, p string, recursive bool) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if p == "/" {
		return &fs.PathError{Op: "remove", Path: p, Err: unix.EBUSY}
	}
	if err := CheckPath(p); err != nil {
		return &fs.PathError{Op: "remove", Path: p, Err: err}
	}
	dirfd, err := r.open("remove", path.Dir(p), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer unix.Close(dirfd)
	base := path.Base(p)
	var st unix.Stat_t
	if err := unix.Fstatat(dirfd, base, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return &fs.PathError{Op: "remove", Path: p, Err: err}
	}
	changed := false
	if recursive && st.Mode&unix.S_IFMT == unix.S_IFDIR {
		if err := checkOneFileSystem(ctx, dirfd, base, p); err != nil {
			return err
		}
		err := walkEntry(ctx, dirfd, base, p, st.Dev, func(dirfd int, name, p string, st *unix.Stat_t) error {
			err := unlink(dirfd, name, p, st)
			changed = changed || err == nil
			return err
		}, refuseOtherFileSystem)
		if err != nil {
			return markPartlyDone(changed, err)
		}
	} else if err := unlink(dirfd, base, p, &st); err != nil {
		return err
	}
	return syncDir("remove", p, dirfd)
}

// checkOneFileSystem refuses a directory that has something on another file system.
func checkOneFileSystem(ctx context.Context, dirfd int, base, p string) error {
	var parent unix.Stat_t
	if err := unix.Fstat(dirfd, &parent); err != nil {
		return &fs.PathError{Op: "remove", Path: p, Err: err}
	}
	nothing := func(int, string, string, *unix.Stat_t) error { return nil }
	return walkEntry(ctx, dirfd, base, p, parent.Dev, nothing, refuseOtherFileSystem)
}

func refuseOtherFileSystem(_ int, _, p string, _ *unix.Stat_t) error {
	return &fs.PathError{Op: "remove", Path: p, Err: unix.EXDEV}
}

func unlink(dirfd int, name, p string, st *unix.Stat_t) error {
	flags := 0
	if st.Mode&unix.S_IFMT == unix.S_IFDIR {
		flags = unix.AT_REMOVEDIR
	}
	if err := unix.Unlinkat(dirfd, name, flags); err != nil {
		return &fs.PathError{Op: "remove", Path: p, Err: err}
	}
	return nil
}
