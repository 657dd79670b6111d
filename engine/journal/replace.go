package journal

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ReplaceFile is ReplaceFileWith for content that is in memory, and that only its owner may read.
func ReplaceFile(path string, content []byte) error {
	return ReplaceFileWith(path, 0o600, func(f *os.File) error {
		_, err := f.Write(content)
		return err
	})
}

// ReplaceFileWith creates or replaces a local file in one step, and returns once the file and its name are on disk.
// write fills a new file that has mode, less the umask, and must not close it. If write fails, path stays as it was.
// A killed process can leave a file that matches .*.tmp beside path.
func ReplaceFileWith(path string, mode fs.FileMode, write func(*os.File) error) error {
	dir := filepath.Dir(path)
	name := fmt.Sprintf(".%.56s.%.16s.tmp", filepath.Base(path), rand.Text()) // at most 255 bytes
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // it is there only after an error
	if err := write(f); err != nil {
		_ = f.Close() // the content is discarded
		return err
	}
	if err := cmp.Or(f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	if err := SyncDir(dir); !isSyncImpossible(err) {
		return err
	}
	return nil
}

// isSyncImpossible reports whether a directory can never be synced: the user may not list it, or its file system, such
// as a share of a virtual machine, lacks the call. Files must still be writable there.
func isSyncImpossible(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported)
}
