package local

import (
	"io/fs"
	"os"
	"syscall"

	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
)

// InheritAttributes gives a file or directory of this machine the extended attributes of old, if old exists. On Linux
// these include the ACL and the SELinux label. The file keeps its mode, and neither path may be a symbolic link.
func InheritAttributes(file, old string) error {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := files.InheritXattrs(old, int(f.Fd()), uint32(info.Mode().Perm())); err != nil {
		return &fs.PathError{Op: "replace", Path: old, Err: err}
	}
	return f.Sync()
}
