//go:build !companion

package defrag

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// createUnnamed creates a file that vanishes with this process, unless link has given it its name. On a file system that
// has no such files, it has the name at once.
func createUnnamed(name string) (f *os.File, link func() error, err error) {
	fd, err := unix.Open(filepath.Dir(name), unix.O_RDWR|unix.O_TMPFILE|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return createNamed(name)
	}
	link = func() error {
		return os.NewSyscallError("linkat", unix.Linkat(unix.AT_FDCWD, fmt.Sprint("/proc/self/fd/", fd), unix.AT_FDCWD, name, unix.AT_SYMLINK_FOLLOW))
	}
	return os.NewFile(uintptr(fd), name), link, nil
}
