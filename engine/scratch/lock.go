package scratch

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// Share locks the file at path together with other processes, and creates it if necessary. It waits for a process that
// has taken it with Take. Closing the file ends the lock.
func Share(path string) (*os.File, error) { return lock(path, syscall.LOCK_SH) }

// Take locks the file at path for this process alone, and creates it if necessary. It returns ErrInUse at once if another
// process has a lock. Only the holder of this lock may remove the file.
func Take(path string) (*os.File, error) { return lock(path, syscall.LOCK_EX|syscall.LOCK_NB) }

// ErrInUse is the error of Take for a file that is locked.
var ErrInUse = errors.New("another process uses it")

func lock(path string, how int) (*os.File, error) {
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		err = syscall.Flock(int(f.Fd()), how)
		if err == nil && isAt(f, path) {
			return f, nil
		}
		_ = f.Close() // nothing was written
		switch {
		case err == nil: // the last holder has removed the file meanwhile
		case errors.Is(err, syscall.EINTR):
		case errors.Is(err, syscall.EWOULDBLOCK):
			return nil, ErrInUse
		default:
			return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
		}
	}
}

func isAt(f *os.File, path string) bool {
	opened, errOpened := f.Stat()
	named, errNamed := os.Lstat(path)
	return errOpened == nil && errNamed == nil && os.SameFile(opened, named)
}
