//go:build linux

// Package files reads and changes files below one directory of this machine as conn.Host
// requires: changes are atomic and durable, and no symbolic link leads out of the
// directory. It must not know what the directory is for.
//
// Begin reading with [Root] and its method open, through which every operation gets its
// files.
package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Root is a directory that is the root of a host's file system. Paths must be absolute and
// clean. They, and symbolic links, are resolved as after a chroot to the directory.
type Root struct {
	fd      int
	cleanup runtime.Cleanup

	// OwnOnly refuses all owners except the user and the groups of this process, also if
	// it runs as root. The error wraps fs.ErrPermission.
	OwnOnly bool
}

// Open opens the directory dir as a root.
func Open(dir string) (*Root, error) {
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: dir, Err: err}
	}
	r := &Root{fd: fd}
	r.cleanup = runtime.AddCleanup(r, func(fd int) { unix.Close(fd) }, fd)
	return r, nil
}

// Close releases the root now, instead of when it is garbage collected. Its methods must
// not be called afterwards.
func (r *Root) Close() error {
	r.cleanup.Stop()
	return unix.Close(r.fd)
}

// open opens p, an absolute clean path. A final symbolic link is followed
// unless flags has O_NOFOLLOW.
func (r *Root) open(op, p string, flags int) (int, error) {
	if err := checkPathFor(op, p); err != nil {
		return -1, err
	}
	rel := cmp.Or(strings.TrimPrefix(p, "/"), ".")
	defer runtime.KeepAlive(r)
	how := unix.OpenHow{
		Flags:   uint64(flags | unix.O_CLOEXEC),
		Resolve: unix.RESOLVE_IN_ROOT | unix.RESOLVE_NO_MAGICLINKS,
	}
	for {
		fd, err := unix.Openat2(r.fd, rel, &how)
		if isMissingCall(err) { // before Linux 5.6
			fd, err = openStepwise(r.fd, rel, flags)
		}
		// The kernel returns EAGAIN if a file was renamed while it resolved "..".
		if errors.Is(err, unix.EINTR) || errors.Is(err, unix.EAGAIN) {
			continue
		}
		if err != nil {
			return -1, &fs.PathError{Op: op, Path: p, Err: err}
		}
		return fd, nil
	}
}

// Resolve returns the path on this machine of the file p, with all symbolic links
// resolved.
func (r *Root) Resolve(p string) (string, error) {
	fd, err := r.open("resolve", p, unix.O_PATH)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	return os.Readlink(fmt.Sprintf("/proc/self/fd/%d", fd))
}

// ReadFile returns the content of the regular file p. If it is larger than limit bytes,
// the error wraps conn.ErrTooBig.
func (r *Root) ReadFile(ctx context.Context, p string, limit int64) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	// O_NONBLOCK, since opening a FIFO would wait for a writer.
	fd, err := r.open("read", p, unix.O_RDONLY|unix.O_NONBLOCK)
	if err != nil {
		return nil, err
	}
	return readRegular(os.NewFile(uintptr(fd), p), p, limit)
}

// Stat describes p itself; a symbolic link is not followed.
func (r *Root) Stat(ctx context.Context, p string) (conn.Info, error) {
	if err := ctx.Err(); err != nil {
		return conn.Info{}, err
	}
	fd, err := r.open("stat", p, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return conn.Info{}, err
	}
	defer unix.Close(fd)
	info, err := newDescriber().describe(entry{fd, ""}, p)
	if err != nil {
		return conn.Info{}, err
	}
	info.Mount = info.Mount || p == "/"
	return info, nil
}

// ReadDir describes the entries of the directory p, sorted by name.
func (r *Root) ReadDir(ctx context.Context, p string) ([]conn.Info, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	fd, err := r.open("readdir", p, unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return nil, err
	}
	dir := os.NewFile(uintptr(fd), p)
	defer dir.Close()
	entries, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, err
	}
	slices.Sort(entries)
	infos := make([]conn.Info, 0, len(entries))
	d := newDescriber()
	for _, name := range entries {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		info, err := d.describe(entry{fd, name}, path.Join(p, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed after the directory was read
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// FreeBytes returns the space that an unprivileged writer has on the file system of p, or
// of its nearest existing parent.
func (r *Root) FreeBytes(ctx context.Context, p string) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	for {
		fd, err := r.open("statfs", p, unix.O_PATH)
		if errors.Is(err, fs.ErrNotExist) && p != "/" {
			p = path.Dir(p)
			continue
		}
		if err != nil {
			return 0, err
		}
		defer unix.Close(fd)
		var st unix.Statfs_t
		if err := unix.Fstatfs(fd, &st); err != nil {
			return 0, &fs.PathError{Op: "statfs", Path: p, Err: err}
		}
		return st.Bavail * uint64(st.Bsize), nil
	}
}
