package onhost

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// MapAll is the flag of mmap that reads the whole file at once. From a disk, that is many times as fast as
// a read for each page that is used.
const MapAll = syscall.MAP_POPULATE

// EndWithParent makes the kernel end the program when this process ends.
func EndWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}

// runningFile returns a path to the running file, also if that has been replaced.
func runningFile() (string, error) { return "/proc/self/exe", nil }

// isThisMachine reports whether a host has the very file that runs here: the machines'
// boot, and the file's device and inode, are the same.
func isThisMachine(m machine, self string) bool {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || m.boot != strings.TrimSpace(string(boot)) {
		return false
	}
	inode, err := deviceAndInode(self)
	return err == nil && m.inode == inode
}

// deviceAndInode returns what stat -Lc %d:%i prints for a file.
func deviceAndInode(file string) (string, error) {
	info, err := os.Stat(file)
	if err != nil {
		return "", err
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return "", errors.ErrUnsupported
	}
	return fmt.Sprintf("%d:%d", st.Dev, st.Ino), nil
}
