// Package leasefile stores the line of a conn.Leaser in a file of this machine. It uses the
// same file, format and lock as lease() in ssh/host.sh, so that engines with different
// kinds of connections see each other. It must not know what the line means.
//
// Begin reading with [Swap].
package leasefile

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Dir returns the folder of the line for the user of this process: one for root, which is
// that of the machine, and one for each other user.
func Dir() (string, error) {
	if os.Geteuid() == 0 {
		return machineDir, nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local/state/etcdplay/run"), err
}

// Swap is SwapLease of conn.Leaser for the line in the folder dir. It creates the folder
// if it is missing and old is empty.
func Swap(ctx context.Context, dir, old, claim string) (conn.Lease, error) {
	if err := ctx.Err(); err != nil {
		return conn.Lease{}, err
	}
	if strings.Contains(claim, "\n") {
		return conn.Lease{}, errors.New("the claim has more than one line")
	}
	if _, err := os.Stat(dir); old != "" && errors.Is(err, fs.ErrNotExist) { // there is no line, and reading creates nothing
		now, uptime, err := bootAndUptime()
		if err != nil {
			return conn.Lease{}, err
		}
		return conn.ParseLease(false, now, uptime, "")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return conn.Lease{}, err
	}
	unlock, err := lockDir(ctx, dir)
	if err != nil {
		return conn.Lease{}, err
	}
	defer unlock()
	now, uptime, err := bootAndUptime()
	if err != nil {
		return conn.Lease{}, err
	}
	path := filepath.Join(dir, "lease")
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return conn.Lease{}, err
	}
	line, _, _ := strings.Cut(string(data), "\n")
	swapped := line == old
	switch {
	case !swapped:
	case claim != "":
		line = now + " " + uptime + " " + claim
		err = os.WriteFile(path, []byte(line+"\n"), 0o600)
	case old != "":
		line = ""
		err = os.Remove(path)
	default:
		err = nil
	}
	if swapped && err != nil {
		return conn.Lease{}, err
	}
	return conn.ParseLease(swapped, now, uptime, line)
}

// lockDir locks the folder itself, so that no lock file is needed.
func lockDir(ctx context.Context, dir string) (unlock func(), err error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	for {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return func() { _ = f.Close() }, nil // which unlocks it
		}
		if errors.Is(err, unix.EWOULDBLOCK) {
			select {
			case <-time.After(5 * time.Millisecond):
				continue
			case <-ctx.Done():
				err = ctx.Err()
			}
		}
		_ = f.Close() // it was only locked
		return nil, &fs.PathError{Op: "lock", Path: dir, Err: err}
	}
}
