package files

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// nameTemporary returns a name for the new content of the file base in dir, which is relative to dirfd.
// It removes what killed processes have left of writes to that file. A failure of that does not matter to the write.
func nameTemporary(dirfd int, dir, base string) string {
	format := fmt.Sprintf(".etcdplay-%.4x", sha256.Sum256([]byte(base))) + ".%d.%s"
	if fd, err := unix.Openat(dirfd, dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err == nil {
		folder := os.NewFile(uintptr(fd), dir)
		defer folder.Close()
		names, _ := folder.Readdirnames(0)
		for _, name := range names {
			var pid int
			if _, err := fmt.Sscanf(name, format, &pid, new(string)); err == nil && errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
				_ = unix.Unlinkat(fd, name, 0)
			}
		}
	}
	return fmt.Sprintf(format, os.Getpid(), rand.Text()+".tmp")
}
