//go:build !companion

package defrag

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// releaseStep is how many bytes of the old file are returned to the file system at once. Freeing gigabytes in one
// transaction of its journal would hold up the fsync of other programs.
const releaseStep = 64 << 20

// checkAccess fails if this user could not replace the database by a file with the same owner.
func checkAccess(_ context.Context, database string) error {
	info, err := os.Lstat(database)
	if err != nil {
		return err
	}
	if user := os.Geteuid(); user != 0 && user != int(statOf(info).Uid) {
		return fmt.Errorf("%s belongs to another user; connect as root or with become", database)
	}
	for _, file := range []string{database, filepath.Dir(database)} {
		if err := unix.Access(file, unix.R_OK|unix.W_OK); err != nil {
			return fmt.Errorf("%s cannot be written: %w", file, err)
		}
	}
	return nil
}

func statOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// replace defragments a database. Until the rename, it changes nothing but the copy.
func replace(ctx context.Context, database string) error {
	dir, err := lockDirectory(ctx, database)
	if err != nil {
		return err
	}
	defer dir.Close()
	old, err := openUnused(database)
	if err != nil {
		return err
	}
	defer old.Close()                                                                      // it was only read, or has no name any more
	if err := os.Remove(copyOf(database)); err != nil && !errors.Is(err, fs.ErrNotExist) { // of an interrupted attempt
		return err
	}
	defer os.Remove(copyOf(database)) // it is gone after the rename
	if err := makeCopy(ctx, old, copyOf(database)); err != nil {
		return err
	}
	if err := checkStillUnused(old); err != nil {
		return err
	}
	if err := os.Rename(copyOf(database), database); err != nil {
		return err
	}
	if err := dir.Sync(); err != nil {
		return err
	}
	return release(old)
}

// makeCopy creates a file that can take the place of the database. It gets its name late, so that a kill leaves nothing behind.
func makeCopy(ctx context.Context, database *os.File, name string) error {
	copied, link, err := createUnnamed(name)
	if err != nil {
		return err
	}
	defer copied.Close() // it is synced, or not used
	if err := writeCopy(ctx, database, copied); err != nil {
		return err
	}
	if err := compareCopy(ctx, database, copied); err != nil {
		return err
	}
	if err := link(); err != nil {
		return err
	}
	if err := inherit(copied, database); err != nil {
		return err
	}
	return copied.Sync()
}

func createNamed(name string) (f *os.File, link func() error, err error) {
	f, err = os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	return f, func() error { return nil }, err
}

// inherit gives the copy the owner, the mode and the extended attributes of the database.
func inherit(copied, old *os.File) error {
	info, err := old.Stat()
	if err != nil {
		return err
	}
	owner := statOf(info)
	if err := cmp.Or(copied.Chown(int(owner.Uid), int(owner.Gid)), copied.Chmod(info.Mode())); err != nil {
		return err
	}
	return local.InheritAttributes(copied.Name(), old.Name())
}

// release frees the space of the replaced database, unless it has another name. One byte stays: an etcd that has opened
// the file just before the rename is waiting for its lock, and must not run on a file without a name. It refuses that
// byte, but would take an empty file for a new database.
func release(old *os.File) error {
	info, err := old.Stat()
	if err != nil || statOf(info).Nlink > 0 {
		return err
	}
	for size := info.Size(); size > 1; {
		size = max(size-releaseStep, 1)
		if err := cmp.Or(old.Truncate(size), old.Sync()); err != nil {
			return err
		}
	}
	return nil
}
