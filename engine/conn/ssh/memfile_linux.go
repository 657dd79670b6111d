package ssh

import (
	"os"

	"golang.org/x/sys/unix"
)

// createInMemory returns a file that has no name and needs no disk.
func createInMemory(label string) (*os.File, error) {
	descriptor, err := unix.MemfdCreate(label, unix.MFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(descriptor), label), nil
}
