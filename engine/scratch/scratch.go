// Package scratch has directories for plain data that needs a name, and must not outlast its process. It must not know
// what is in them.
//
// A directory is removed in one of three ways. Its process closes it. If that is killed, a small shell process removes
// it, which has only waited for that. If both have ended, as in a power cut, its lock is free, and Sweep removes it.
package scratch

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const (
	prefix   = "etcdplay-"
	lockName = ".etcdplay-scratch"
)

// Dir is a directory that only its owner can enter. It must be closed.
type Dir struct {
	Path string

	lock    *os.File
	remover *exec.Cmd
	line    io.WriteCloser // to the remover
}

// New creates a directory in parent, with a new name that contains the purpose. It sweeps parent first.
func New(parent, purpose string) (*Dir, error) {
	Sweep(parent)
	for {
		path, err := os.MkdirTemp(parent, prefix+purpose+"-")
		if err != nil {
			return nil, err
		}
		d, err := adopt(path)
		isSwept := errors.Is(err, ErrInUse) || errors.Is(err, fs.ErrNotExist) // before it was locked
		if !isSwept {
			return d, err
		}
	}
}

// Create creates the directory at path, which must not exist.
func Create(path string) (*Dir, error) {
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, err
	}
	return adopt(path)
}

// removerScript removes the directory $1 if its input ends without a line. The second attempt is for a file that a
// dying child has created meanwhile.
const removerScript = `trap '' HUP INT TERM; read -r line || rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }`

func adopt(path string) (_ *Dir, err error) {
	d := &Dir{}
	if d.Path, err = filepath.Abs(path); err != nil {
		return nil, err
	}
	if d.lock, err = Take(filepath.Join(path, lockName)); err != nil {
		_ = os.Remove(path) // unless a sweep is at it
		return nil, err
	}
	d.remover = exec.Command("/bin/sh", "-c", removerScript, "etcdplay-scratch", d.Path)
	d.remover.Dir, d.remover.Env = "/", []string{"PATH=/usr/bin:/bin:" + os.Getenv("PATH")}
	d.remover.ExtraFiles = []*os.File{d.lock}                  // so Replace waits for it
	d.remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // a signal to the process group spares it
	if d.line, err = d.remover.StdinPipe(); err == nil {
		err = d.remover.Start()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path), d.lock.Close())
	}
	return d, nil
}

// Replace is Create for a path at which an ended process may have left its directory. It removes whatever is there.
func Replace(path string) (*Dir, error) {
	if held, err := lock(filepath.Join(path, lockName), syscall.LOCK_EX); err == nil { // else there is no such directory
		defer held.Close() // nothing was written
	}
	if err := os.RemoveAll(path); err != nil {
		return nil, err
	}
	return Create(path)
}

// Close removes the directory.
func (d *Dir) Close() error {
	err := os.RemoveAll(d.Path)
	if err != nil {
		time.Sleep(time.Second) // as in removerScript
		err = os.RemoveAll(d.Path)
	}
	_, _ = io.WriteString(d.line, "\n") // if the remover was killed, Wait reports that, and it no longer matters
	_ = d.remover.Wait()
	return cmp.Or(err, d.lock.Close())
}

// Sweep removes this user's directories in parent that New has created for a process that has ended. What it cannot
// remove is left to the next call.
func Sweep(parent string) {
	entries, _ := os.ReadDir(parent) // usually it does not exist then
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) || !isOwnDir(e) {
			continue
		}
		dir := filepath.Join(parent, e.Name())
		if _, err := os.Lstat(filepath.Join(dir, lockName)); err == nil {
			RemoveUnused(dir)
		}
	}
}

// RemoveUnused removes a directory, unless it is the Dir of a running process.
func RemoveUnused(dir string) {
	if held, err := Take(filepath.Join(dir, lockName)); err == nil {
		_ = os.RemoveAll(dir) // see Sweep
		_ = held.Close()      // nothing was written
	}
}

func isOwnDir(e fs.DirEntry) bool {
	info, err := e.Info()
	return err == nil && info.IsDir() && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
}
