package script

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/etcdunit/internal/cmdline"
)

// unreadPaths are the first paths that a script reads and etcdplay cannot read; "" if there is none. Such a path is
// denied to etcdplay, or depends on the output of a command. The script may be able to read it, so it does not count as missing.
type unreadPaths struct {
	used    string // the shell itself reads or tests this path, which may change any setting
	printed string // cat prints this file, so that only what depends on the output is unknown

	testsComputed bool // the shell tests a computed path, and a Guess has given the answer
}

func (u *unreadPaths) add(later unreadPaths) {
	u.used = cmp.Or(u.used, later.used)
	u.printed = cmp.Or(u.printed, later.printed)
	u.testsComputed = u.testsComputed || later.testsComputed
}

// WhyUnread returns why such a path leaves all settings unknown; "" if none does.
func (u unreadPaths) WhyUnread() string { return describeUnread(u.used) }

// describeUnread returns "" for no path.
func describeUnread(path string) string {
	switch {
	case path == "":
		return ""
	case isComputed(path):
		shown := strings.ReplaceAll(HostPaths(path), cmdline.Unknown, "$(…)")
		return fmt.Sprintf("a start script reads %s, but etcdplay can follow only a path that needs no output of a command", shown)
	}
	return fmt.Sprintf(`a start script uses %s, which the SSH user is not allowed to read without become = "sudo"`, path)
}

func isComputed(path string) bool { return strings.Contains(path, cmdline.Unknown) }
