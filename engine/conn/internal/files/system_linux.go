package files

import "golang.org/x/sys/unix"

// renameExclusive renames from to to unless to exists, in one system call.
func renameExclusive(from, to entry) error {
	return unix.Renameat2(from.dirfd, from.name, to.dirfd, to.name, unix.RENAME_NOREPLACE)
}
