//go:build linux

package files

import (
	"context"
	"io/fs"
	"path"

	"golang.org/x/sys/unix"
)

// Readlink returns the target of the symbolic link p.
func (r *Root) Readlink(p string) (string, error) {
	fd, err := r.open("readlink", p, unix.O_PATH|unix.O_NOFOLLOW)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	target, err := readOpenLink(fd)
	if err != nil {
		return "", &fs.PathError{Op: "readlink", Path: p, Err: err}
	}
	return target, nil
}

// readOpenLink returns the target of a symbolic link that was opened with O_PATH.
func readOpenLink(fd int) (string, error) {
	buf := make([]byte, unix.PathMax)
	n, err := unix.Readlinkat(fd, "", buf)
	if err != nil {
		return "", err
	}
	return string(buf[:n]), nil
}

// Symlink makes p a symbolic link to target, in a folder that must exist. It
// never overwrites.
func (r *Root) Symlink(ctx context.Context, target, p string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	dirfd, err := r.open("symlink", path.Dir(p), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer unix.Close(dirfd)
	if err := unix.Symlinkat(target, dirfd, path.Base(p)); err != nil {
		return &fs.PathError{Op: "symlink", Path: p, Err: err}
	}
	return syncDir("symlink", p, dirfd)
}
