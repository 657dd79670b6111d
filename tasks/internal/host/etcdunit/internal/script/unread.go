package script

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
)

// unreadPaths are the first paths that a script reads and etcdplay cannot read; "" if there is none. Such a path is
// denied to etcdplay, or depends on the output of a command. The script may be able to read it, so it does not count as missing.
type unreadPaths struct {
	used    string // the shell itself reads or tests this path, which may change any setting
	printed string // cat prints this denied file, so that only what depends on the output is unknown
	sought  string // the same for a computed path

	isGuessed bool // the shell tests a path, and a Guess has given the answer
}

func (u *unreadPaths) add(later unreadPaths) {
	u.used = cmp.Or(u.used, later.used)
	u.printed = cmp.Or(u.printed, later.printed)
	u.sought = cmp.Or(u.sought, later.sought)
	u.isGuessed = u.isGuessed || later.isGuessed
}

// WhyUnread returns why such a path leaves all settings unknown; "" if none does.
func (u unreadPaths) WhyUnread() string { return describeUnread(u.used) }

// WhyOutputUnread is WhyUnread for scripts that make settings of the output of a program.
func (u unreadPaths) WhyOutputUnread() string { return describeUnread(u.sought) }

// describeUnread returns "" for no path.
func describeUnread(path string) string {
	switch {
	case path == "":
		return ""
	case isComputed(path):
		shown := strings.ReplaceAll(HostPaths(path), cmdline.Unknown, "$(…)")
		return fmt.Sprintf("a start script reads %s, which etcdplay can find only if the script spells out the path", shown)
	}
	return fmt.Sprintf(`a start script uses %s, which the SSH user is not allowed to read without become = "sudo"`, path)
}

func isComputed(path string) bool { return strings.Contains(path, cmdline.Unknown) }
