// Package localdisk checks free space and creates files durably, on the machine that this process runs on. It must not
// know hosts or etcd.
package localdisk

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
)

// ErrNoSpace is wrapped if a file does not fit.
var ErrNoSpace = errors.New("not enough free space")

// CheckSpace returns an error if the file system has less than size bytes free.
func CheckSpace(path string, size int64) error {
	var st syscall.Statfs_t
	dir := filepath.Dir(path)
	if err := syscall.Statfs(dir, &st); err != nil {
		return err
	}
	if free := int64(st.Bavail) * int64(st.Bsize); free < size {
		return engine.Tag(fmt.Errorf("%s has %d bytes free, but about %d bytes are needed", dir, free, size), ErrNoSpace)
	}
	return nil
}

// WriteDurably writes a new file of JSON, and syncs it and its directory to disk.
func WriteDurably(p string, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	f, err := os.OpenFile(p, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(text, '\n'))
	if err := cmp.Or(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return journal.SyncDir(filepath.Dir(p))
}

// RenameDurably renames a file, and syncs its new directory to disk.
func RenameDurably(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return journal.SyncDir(filepath.Dir(to))
}
