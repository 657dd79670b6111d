//go:build !companion

package defrag

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine"
)

// lockDirectory waits until no other defragmentation of the database runs. The lock ends when dir is closed. etcd
// takes no such lock.
func lockDirectory(ctx context.Context, database string) (dir *os.File, err error) {
	if dir, err = os.Open(filepath.Dir(database)); err != nil {
		return nil, err
	}
	for {
		err = unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || !engine.Sleep(ctx, 100*time.Millisecond) {
			return nil, errors.Join(fmt.Errorf("locking %s: %w", dir.Name(), err), dir.Close())
		}
	}
}

// awaitEnd waits until no defragmentation of the database runs.
func awaitEnd(ctx context.Context, database string) error {
	dir, err := lockDirectory(ctx, database)
	if err != nil {
		return err
	}
	return dir.Close()
}

// openUnused opens a database that no etcd has locked. Until it is closed, an etcd that starts waits for the lock.
func openUnused(database string) (*os.File, error) {
	f, err := os.OpenFile(database, os.O_RDWR|unix.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	err = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		err = errors.New("the database is locked, so an etcd has it open; it was not changed")
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// checkStillUnused fails if the database has been replaced, or if another process has opened it, such as an etcd that
// waits for the lock. Without root, it sees only the processes of this user, who owns the database.
func checkStillUnused(database *os.File) error {
	own, err := database.Stat()
	if err != nil {
		return err
	}
	if named, err := os.Lstat(database.Name()); err != nil || !os.SameFile(own, named) {
		return errors.New("the database was moved or replaced meanwhile; the copy is not used")
	}
	descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is right
	for _, descriptor := range descriptors {
		pid := strings.Split(descriptor, "/")[2]
		target, _ := os.Readlink(descriptor) // it may have been closed; unlike Stat, this cannot hang with another disk
		if pid == strconv.Itoa(os.Getpid()) || filepath.Base(target) != own.Name() {
			continue
		}
		if other, err := os.Stat(descriptor); err == nil && os.SameFile(own, other) {
			return fmt.Errorf("process %s has opened the database, perhaps an etcd that somebody has started; it was not changed", pid)
		}
	}
	return nil
}
