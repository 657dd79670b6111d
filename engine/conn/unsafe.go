package conn

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// ErrUnsafe says that the connection has refused a change for a reason such as those of WhyUnsafe.
var ErrUnsafe = errors.New("refused, since another user could redirect the change")

// WhyUnsafe says how a user other than root could replace what is in the folder, and which command
// ends that; "" if none could. As root, a connection over SSH changes no file whose folder has
// such a folder above it, unless both belong to one user: that user could redirect the change. The rule is that of safe
// in ssh/host.sh.
func WhyUnsafe(folder Info) (why, cure string) {
	isRoot := func(name string) bool { return name == "root" || name == "0" }
	switch {
	case !isRoot(folder.Owner):
		return "belongs to " + folder.Owner, "chown root"
	case folder.Mode&fs.ModeSticky != 0:
	case folder.Mode&0o002 != 0:
		return "may be written by everybody", "chmod go-w"
	case folder.Mode&0o020 != 0 && !isRoot(folder.Group):
		return "may be written by the group " + folder.Group, "chmod g-w"
	}
	return "", ""
}

// FoldersOf returns what a program trusts that changes these files by their paths: see Command.Trusts. Words that
// are not absolute paths are left out.
func FoldersOf(files ...string) (trusted []string) {
	for _, file := range files {
		if folder := path.Dir(file); path.IsAbs(file) && !slices.Contains(trusted, folder) {
			trusted = append(trusted, folder)
		}
	}
	return trusted
}

// firstPersonID is the lowest user ID that distributions give to a person. A package's account has a lower one.
const firstPersonID = 1000

// FindHome returns the home directory of a folder's owner, if that is a person, and the folder is that directory or in it.
func FindHome(ctx context.Context, r Reader, owner, folder string) string {
	said, err := r.Query(ctx, Command{Argv: []string{"getent", "passwd", owner}, Unaffected: true, Brief: true})
	fields := strings.Split(string(said.Stdout), ":") // name, password, ID, group, comment, home, shell
	if err != nil || len(fields) < 7 {
		return ""
	}
	id, _ := strconv.Atoi(fields[2]) // zero counts as a system account
	home := strings.TrimSuffix(fields[5], "/")
	if id < firstPersonID || home == "" || !strings.HasPrefix(folder+"/", home+"/") {
		return ""
	}
	return home
}
