// Package owner knows whether a host has etcd's user, and lets a process there work as that user, where the user could
// redirect root. It must not know what the work is.
package owner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/hostshell"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Workplace is a directory in which a verb creates files by their paths. The zero value is none.
type Workplace struct {
	Dir  string `json:"dir,omitempty"`
	User string `json:"user,omitempty"` // etcd's
}

// Trusted returns a path for conn.Command.Trusts, on the way to which is the directory itself.
func (w Workplace) Trusted() string { return w.Dir + "/." }

// findUserScript prints the IDs of the user $2 and of that user's groups, if the user owns the way to $1.
const findUserScript = `find_owner "$1"
[ -z "$owner" ] || [ "$owner" != "$(id -u -- "$2" 2>/dev/null)" ] || echo "$owner $(id -G -- "$2")"`

// Enter makes a process of root run as etcd's user from now on, if that user owns the directory or one above it, and
// could therefore redirect root. Each of the inputs that is in the directory, and root's, is given to the user first.
func (w Workplace) Enter(inputs ...string) error {
	if w.Dir == "" || w.User == "" || os.Geteuid() != 0 {
		return nil
	}
	said, err := exec.Command("/bin/sh", "-c", hostshell.Owner+findUserScript, "sh", w.Trusted(), w.User).Output()
	if err != nil {
		return fmt.Errorf("finding the owner of %s: %w: %s", w.Dir, err, prose.LastLine(said))
	}
	var ids []int
	for word := range strings.FieldsSeq(string(said)) {
		id, err := strconv.Atoi(word)
		if err != nil {
			return fmt.Errorf("finding the groups of %s: %w", w.User, err)
		}
		ids = append(ids, id)
	}
	if len(ids) < 2 {
		return nil
	}
	user, groups := ids[0], ids[1:]
	for _, file := range inputs {
		if err := w.handOver(file, user, groups[0]); err != nil {
			return fmt.Errorf("giving %s to %s: %w", file, w.User, err)
		}
	}
	if err := cmp.Or(syscall.Setgroups(groups), syscall.Setgid(groups[0]), syscall.Setuid(user)); err != nil {
		return fmt.Errorf("becoming the user %s: %w", w.User, err)
	}
	return nil
}

// handOver changes only a regular file with one name, in a directory that really is the user's.
func (w Workplace) handOver(file string, user, group int) error {
	if filepath.Dir(file) != w.Dir {
		return nil
	}
	dir, err := unix.Open(w.Dir, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(dir)
	fd, err := unix.Openat(dir, filepath.Base(file), unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ELOOP) {
		return nil // the verb reports what it cannot read
	} else if err != nil {
		return err
	}
	defer unix.Close(fd)
	var ofDir, ofFile unix.Stat_t
	if err := cmp.Or(unix.Fstat(dir, &ofDir), unix.Fstat(fd, &ofFile)); err != nil {
		return err
	}
	isPlain := ofFile.Mode&unix.S_IFMT == unix.S_IFREG && ofFile.Nlink == 1
	if int(ofDir.Uid) != user || ofFile.Uid != 0 || !isPlain {
		return nil
	}
	return unix.Fchown(fd, user, group)
}

// IsRootsOwn reports false if this process is root's, and a directory on the way to the program is another user's.
func IsRootsOwn(program string) bool {
	argv := askForOther(program)
	other, err := exec.Command(argv[0], argv[1:]...).Output()
	return err == nil && len(other) == 0
}

// FindOther returns the ID of the user that a connection would run a program as; "" if that is its own user.
func FindOther(ctx context.Context, r conn.Reader, program string) (string, error) {
	said, err := r.Query(ctx, conn.Command{Argv: askForOther(program)})
	return string(said.Stdout), err
}

func askForOther(program string) []string {
	return []string{"/bin/sh", "-c", hostshell.Owner + `find_owner "$1"; printf %s "$owner"`, "sh", program}
}
