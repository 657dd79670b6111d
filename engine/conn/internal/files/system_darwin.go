package files

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Root is this whole machine. Only Linux can have other roots, which are for sandboxes.
type Root = Plain

// Open returns the root of this machine.
func Open(dir string) (*Root, error) {
	if dir != "/" {
		return nil, fmt.Errorf("%w: a sandbox needs Linux", conn.ErrUnsupported)
	}
	return &Root{}, nil
}

// renameExclusive renames from to to unless to exists, in one system call.
func renameExclusive(from, to entry) error {
	return unix.RenameatxNp(from.dirfd, from.name, to.dirfd, to.name, unix.RENAME_EXCL)
}
