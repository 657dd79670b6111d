package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Plain has the methods of Root for this whole machine, with plain system calls. It is for
// systems whose kernel cannot open a file as after a chroot.
type Plain struct {
	OwnOnly bool // as in Root
}

// Close does nothing.
func (*Plain) Close() error { return nil }

// Resolve returns the path of the file p, with all symbolic links resolved.
func (*Plain) Resolve(p string) (string, error) {
	if err := checkPathFor("resolve", p); err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(p)
}

func checkPathFor(op, p string) error {
	if err := CheckPath(p); err != nil {
		return &fs.PathError{Op: op, Path: p, Err: err}
	}
	return nil
}

// ReadFile returns the content of the regular file p. If it is larger than limit bytes,
// the error wraps conn.ErrTooBig.
func (*Plain) ReadFile(ctx context.Context, p string, limit int64) ([]byte, error) {
	if err := errors.Join(ctx.Err(), checkPathFor("read", p)); err != nil {
		return nil, err
	}
	// O_NONBLOCK, since opening a FIFO would wait for a writer.
	f, err := os.OpenFile(p, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	return readRegular(f, p, limit)
}

// Stat describes p itself; a symbolic link is not followed.
func (*Plain) Stat(ctx context.Context, p string) (conn.Info, error) {
	if err := errors.Join(ctx.Err(), checkPathFor("stat", p)); err != nil {
		return conn.Info{}, err
	}
	return describe(p, nameCache{})
}

// describe returns what Stat does.
func describe(p string, owners nameCache) (conn.Info, error) {
	info, err := os.Lstat(p)
	if err != nil {
		return conn.Info{}, err
	}
	parent, err := os.Stat(path.Dir(p))
	if err != nil {
		return conn.Info{}, err
	}
	st := info.Sys().(*syscall.Stat_t)
	return conn.Info{
		Path:   p,
		Mode:   info.Mode(),
		Size:   info.Size(),
		Owner:  owners.lookUp("u", st.Uid, userName),
		Group:  owners.lookUp("g", st.Gid, groupName),
		Device: device(info),
		Inode:  st.Ino,
		MTime:  info.ModTime(),
		Mount:  p == "/" || device(info) != device(parent),
	}, nil
}

func device(info fs.FileInfo) uint64 { return uint64(info.Sys().(*syscall.Stat_t).Dev) }

// ReadDir describes the entries of the directory p, sorted by name.
func (*Plain) ReadDir(ctx context.Context, p string) ([]conn.Info, error) {
	if err := errors.Join(ctx.Err(), checkPathFor("readdir", p)); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(p)
	if err != nil {
		return nil, err
	}
	infos := make([]conn.Info, 0, len(entries))
	owners := nameCache{}
	for _, e := range entries {
		info, err := describe(path.Join(p, e.Name()), owners)
		if errors.Is(err, fs.ErrNotExist) {
			continue // it was removed after the directory was read
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, ctx.Err()
}

// FreeBytes returns the space that an unprivileged writer has on the file system of p, or
// of its nearest existing parent.
func (*Plain) FreeBytes(ctx context.Context, p string) (uint64, error) {
	if err := errors.Join(ctx.Err(), checkPathFor("statfs", p)); err != nil {
		return 0, err
	}
	for {
		var st unix.Statfs_t
		err := unix.Statfs(p, &st)
		if errors.Is(err, fs.ErrNotExist) && p != "/" {
			p = path.Dir(p)
			continue
		}
		if err != nil {
			return 0, &fs.PathError{Op: "statfs", Path: p, Err: err}
		}
		return uint64(st.Bavail) * uint64(st.Bsize), nil
	}
}

// SetAttr sets mode and owner of p, and with recursive the owner of everything below it,
// as conn.Host describes.
func (r *Plain) SetAttr(ctx context.Context, p string, a conn.Attr, recursive bool) error {
	if err := errors.Join(ctx.Err(), checkPathFor("chown", p)); err != nil {
		return err
	}
	own, err := lookUpOwner(a, r.OwnOnly)
	if err != nil {
		return &fs.PathError{Op: "chown", Path: p, Err: err}
	}
	info, err := os.Lstat(p)
	if err != nil {
		return err
	}
	changed := false
	if recursive && info.IsDir() && (own.uid >= 0 || own.gid >= 0) {
		err := walkDevice(ctx, p, device(info), func(below string) error {
			err := os.Lchown(below, own.uid, own.gid)
			changed = changed || err == nil
			return err
		}, nil)
		if err != nil {
			return markPartlyDone(changed, err)
		}
	}
	if own.uid >= 0 || own.gid >= 0 {
		if err := os.Lchown(p, own.uid, own.gid); err != nil {
			return markPartlyDone(changed, err)
		}
	}
	if a.Mode.Perm() == 0 || info.Mode()&fs.ModeSymlink != 0 {
		return nil
	}
	return markPartlyDone(changed, os.Chmod(p, a.Mode.Perm()))
}

// walkDevice calls each for everything below the directory dir that is on the device dev. It
// calls other, if that is not nil, for what is on other devices.
func walkDevice(ctx context.Context, dir string, dev uint64, each, other func(p string) error) error {
	return filepath.WalkDir(dir, func(p string, e fs.DirEntry, err error) error {
		if err != nil || p == dir {
			return errors.Join(err, ctx.Err())
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if device(info) == dev {
			return errors.Join(ctx.Err(), each(p))
		}
		if other != nil {
			return other(p)
		}
		if e.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
}

// Remove removes the file or empty directory p, with recursive also everything below it.
// If something below it is on another file system, it removes nothing and the error wraps
// syscall.EXDEV.
func (*Plain) Remove(ctx context.Context, p string, recursive bool) error {
	if err := errors.Join(ctx.Err(), checkPathFor("remove", p)); err != nil {
		return err
	}
	if p == "/" {
		return &fs.PathError{Op: "remove", Path: p, Err: unix.EBUSY}
	}
	info, err := os.Lstat(p)
	if err != nil {
		return err
	}
	if !recursive || !info.IsDir() {
		if err := os.Remove(p); err != nil {
			return err
		}
		return syncParent("remove", p)
	}
	parent, err := os.Stat(path.Dir(p))
	if err != nil {
		return err
	}
	refuse := func(below string) error { return &fs.PathError{Op: "remove", Path: below, Err: unix.EXDEV} }
	if device(info) != device(parent) {
		return refuse(p)
	}
	if err := walkDevice(ctx, p, device(info), func(string) error { return nil }, refuse); err != nil {
		return err
	}
	if err := os.RemoveAll(p); err != nil {
		return markPartlyDone(true, err)
	}
	return syncParent("remove", p)
}

// syncParent syncs the directory of p after a change.
func syncParent(op, p string) error {
	dir, err := os.Open(path.Dir(p))
	if err != nil {
		return fmt.Errorf("%w: %w", conn.ErrOutcomeUnknown, err)
	}
	defer dir.Close()
	return syncDir(op, p, int(dir.Fd()))
}

// WriteFile replaces the file at p, as conn.Host describes.
func (r *Plain) WriteFile(ctx context.Context, p string, f conn.File) error {
	if err := checkPathFor("write", p); err != nil {
		return err
	}
	own, err := lookUpOwner(f.Attr, r.OwnOnly)
	if err != nil {
		return &fs.PathError{Op: "write", Path: p, Err: err}
	}
	perm := uint32(f.Mode.Perm())
	old, err := os.Lstat(p)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err == nil && old.IsDir():
		return &fs.PathError{Op: "write", Path: p, Err: unix.EISDIR}
	case err == nil && old.Mode().IsRegular():
		st := old.Sys().(*syscall.Stat_t)
		perm, own = inheritAttr(uint32(old.Mode().Perm()), st.Uid, st.Gid, perm, own)
	}
	temp := path.Join(path.Dir(p), nameTemporary(unix.AT_FDCWD, path.Dir(p), path.Base(p)))
	out, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = cmp.Or(writeContent(ctx, out, f, cmp.Or(perm, 0o600), own, nil), out.Close())
	if err == nil {
		err = os.Rename(temp, p)
	}
	if err != nil {
		// Only the temporary file was created. An error of its removal is ignored, since
		// the first one matters more.
		_ = os.Remove(temp)
		return &fs.PathError{Op: "write", Path: p, Err: err}
	}
	return syncParent("write", p)
}

// Mkdir creates the directory p and its missing parents, and sets a on p.
func (r *Plain) Mkdir(ctx context.Context, p string, a conn.Attr) error {
	if err := errors.Join(ctx.Err(), checkPathFor("mkdir", p)); err != nil {
		return err
	}
	if _, err := lookUpOwner(a, r.OwnOnly); err != nil {
		return &fs.PathError{Op: "mkdir", Path: p, Err: err}
	}
	made := false
	if info, err := os.Lstat(p); errors.Is(err, fs.ErrNotExist) {
		if err := makeParents(p); err != nil {
			return err
		}
		if err := os.Mkdir(p, 0o700); err != nil {
			return err
		}
		made = true
	} else if err != nil {
		return err
	} else if !info.IsDir() {
		return &fs.PathError{Op: "mkdir", Path: p, Err: unix.ENOTDIR}
	}
	if err := r.SetAttr(ctx, p, a, false); err != nil {
		return markPartlyDone(made, err)
	}
	if made {
		return syncParent("mkdir", p)
	}
	return nil
}

// makeParents creates the missing parents of p, and returns once they are on disk.
func makeParents(p string) error {
	dir := path.Dir(p)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := makeParents(dir); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return syncParent("mkdir", dir)
}

// Rename renames from to to. It never overwrites or copies.
func (*Plain) Rename(ctx context.Context, from, to string) error {
	if err := errors.Join(ctx.Err(), checkPathFor("rename", from), checkPathFor("rename", to)); err != nil {
		return err
	}
	if from == "/" || to == "/" {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: unix.EBUSY}
	}
	dst, err := unix.Open(path.Dir(to), unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	defer unix.Close(dst)
	if err := renameNew(ctx, entry{unix.AT_FDCWD, from}, entry{dst, path.Base(to)}); err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return errors.Join(syncParent("rename", to), syncParent("rename", from))
}

// Readlink returns the target of the symbolic link p.
func (*Plain) Readlink(p string) (string, error) {
	if err := checkPathFor("readlink", p); err != nil {
		return "", err
	}
	return os.Readlink(p)
}

// Symlink makes p a symbolic link to target, in a folder that must exist. It never
// overwrites.
func (*Plain) Symlink(ctx context.Context, target, p string) error {
	if err := errors.Join(ctx.Err(), checkPathFor("symlink", p)); err != nil {
		return err
	}
	if err := os.Symlink(target, p); err != nil {
		return err
	}
	return syncParent("symlink", p)
}
