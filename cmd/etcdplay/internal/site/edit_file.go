package site

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// CheckEditable says why EditFile would not change the operator's file.
func CheckEditable(path string) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case info.Mode().Perm()&0o222 == 0 || unix.Access(path, unix.W_OK) != nil:
		return errors.New("it is read-only")
	case unix.Access(filepath.Dir(path), unix.W_OK) != nil:
		return fmt.Errorf("its directory %s is read-only", filepath.Dir(path))
	case info.Sys().(*syscall.Stat_t).Nlink > 1:
		return errors.New("it has several hard links, and the others would keep the old text")
	}
	return nil
}

// EditFile replaces the operator's file by what edit returns, so that others see it only whole. Mode,
// owner and access list stay, and so does a symbolic link to it. edit has to read the file: no other
// EditFile changes it from then on.
func EditFile(path string, edit func() ([]byte, error)) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()          // it was only read
	_ = unix.Flock(int(dir.Fd()), unix.LOCK_EX) // NFS cannot lock a folder, and the file is whole without that
	content, err := edit()
	if err == nil {
		err = CheckEditable(path)
	}
	if err != nil {
		return err
	}
	return replaceFile(path, content, func(f *os.File) error { return copyAttributes(f, path) })
}

// copyAttributes gives f the owner, the mode and the extended attributes of the file at path.
func copyAttributes(f *os.File, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	if f.Chown(int(owner.Uid), int(owner.Gid)) != nil {
		return fmt.Errorf("it would lose its owner %d:%d", owner.Uid, owner.Gid)
	}
	buffer := make([]byte, 64<<10)       // the most that Linux allows
	n, _ := unix.Listxattr(path, buffer) // it fails on a file system that has none
	for name := range strings.FieldsFuncSeq(string(buffer[:max(n, 0)]), func(c rune) bool { return c == 0 }) {
		if n, err = unix.Getxattr(path, name, buffer); err == nil {
			err = unix.Fsetxattr(int(f.Fd()), name, buffer[:n], 0)
		}
		if err != nil && !strings.HasPrefix(name, "security.") { // the system sets these itself
			return fmt.Errorf("it would lose its attribute %s: %w", name, err)
		}
	}
	return f.Chmod(info.Mode())
}
