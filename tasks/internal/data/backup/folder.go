package backup

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"
)

// A backup begins as a snapshot on this machine, in a folder of its run: DIR/CLUSTER/RUN. It stays
// there until all places have it, so that resume can continue, and so that there is at least this
// copy while no place can be reached. tidy.go encrypts it meanwhile.

const SnapshotName = "snapshot.db"

// FreeSpace returns how many bytes are free where the path is, or will be.
func FreeSpace(path string) (int64, error) {
	var st syscall.Statfs_t
	err := syscall.Statfs(path, &st)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		err = syscall.Statfs(path, &st)
	}
	return int64(st.Bavail) * int64(st.Bsize), err
}
