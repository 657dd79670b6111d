//go:build linux

package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// WriteFile replaces the file at p, as conn.Host describes.
func (r *Root) WriteFile(ctx context.Context, p string, f conn.File) error {
	own, err := lookUpOwner(f.Attr, r.OwnOnly)
	if err := cmp.Or(err, CheckPath(p)); err != nil {
		return &fs.PathError{Op: "write", Path: p, Err: err}
	}
	if p == "/" {
		return &fs.PathError{Op: "write", Path: p, Err: unix.EISDIR}
	}
	dirfd, err := r.open("write", path.Dir(p), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer unix.Close(dirfd)
	base := path.Base(p)
	perm := uint32(f.Mode.Perm())
	var old unix.Stat_t
	var inherit func(fd int) error
	switch err := unix.Fstatat(dirfd, base, &old, unix.AT_SYMLINK_NOFOLLOW); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return &fs.PathError{Op: "write", Path: p, Err: err}
	case old.Mode&unix.S_IFMT == unix.S_IFDIR:
		return &fs.PathError{Op: "write", Path: p, Err: unix.EISDIR}
	case old.Mode&unix.S_IFMT == unix.S_IFREG: // nothing is inherited from a link
		perm, own = inheritAttr(old.Mode&0o777, old.Uid, old.Gid, perm, own)
		inherit = func(fd int) error { return InheritXattrs(fmt.Sprintf("/proc/self/fd/%d/%s", dirfd, base), fd, perm) }
	}

	temp := nameTemporary(dirfd, ".", base)
	fd, err := unix.Openat(dirfd, temp, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return &fs.PathError{Op: "write", Path: p, Err: err}
	}
	out := os.NewFile(uintptr(fd), p)
	err = cmp.Or(writeContent(ctx, out, f, cmp.Or(perm, 0o600), own, inherit), out.Close())
	if err == nil {
		err = unix.Renameat(dirfd, temp, dirfd, base)
	}
	if err != nil {
		// Only the temporary file was created. An error of its removal is ignored, since
		// the first one matters more.
		_ = unix.Unlinkat(dirfd, temp, 0)
		return &fs.PathError{Op: "write", Path: p, Err: err}
	}
	return syncDir("write", p, dirfd)
}

// Mkdir creates the directory p and its missing parents, and sets a on p.
func (r *Root) Mkdir(ctx context.Context, p string, a conn.Attr) error {
	own, err := lookUpOwner(a, r.OwnOnly)
	if err := cmp.Or(err, CheckPath(p)); err != nil {
		return &fs.PathError{Op: "mkdir", Path: p, Err: err}
	}
	made, err := r.mkdir(ctx, p, 0o700)
	if err != nil {
		return err
	}
	fd, err := r.open("mkdir", p, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW)
	if err == nil {
		defer unix.Close(fd)
		err = setAttr(fd, p, uint32(a.Mode.Perm()), own)
	}
	if err != nil && made {
		return fmt.Errorf("%w: the directory was created, but: %w", conn.ErrOutcomeUnknown, err)
	}
	return err
}

// mkdir creates p with the mode perm, and missing parents with 0755. It reports whether it
// created any.
func (r *Root) mkdir(ctx context.Context, p string, perm uint32) (made bool, err error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}
	fd, err := r.open("mkdir", p, unix.O_PATH|unix.O_DIRECTORY)
	if err == nil {
		unix.Close(fd)
		return false, nil
	}
	if !errors.Is(err, fs.ErrNotExist) || p == "/" {
		return false, err
	}
	if made, err = r.mkdir(ctx, path.Dir(p), 0o755); err != nil {
		return made, err
	}
	dirfd, err := r.open("mkdir", path.Dir(p), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return made, err
	}
	defer unix.Close(dirfd)
	base := path.Base(p)
	if err := unix.Mkdirat(dirfd, base, perm); err != nil {
		return made, &fs.PathError{Op: "mkdir", Path: p, Err: err}
	}
	// mkdirat applies the umask. The new directory is empty, so the change is safe.
	if err := unix.Fchmodat(dirfd, base, perm, 0); err != nil {
		return true, &fs.PathError{Op: "mkdir", Path: p, Err: err}
	}
	return true, syncDir("mkdir", p, dirfd)
}

// Rename renames from to to. It never overwrites or copies.
func (r *Root) Rename(ctx context.Context, from, to string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if from == "/" || to == "/" {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: unix.EBUSY}
	}
	if err := cmp.Or(checkPathFor("rename", from), checkPathFor("rename", to)); err != nil {
		return err
	}
	src, err := r.open("rename", path.Dir(from), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer unix.Close(src)
	dst, err := r.open("rename", path.Dir(to), unix.O_RDONLY|unix.O_DIRECTORY)
	if err != nil {
		return err
	}
	defer unix.Close(dst)
	if err := renameNew(ctx, entry{src, path.Base(from)}, entry{dst, path.Base(to)}); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return errors.Join(syncDir("rename", to, dst), syncDir("rename", from, src))
}
