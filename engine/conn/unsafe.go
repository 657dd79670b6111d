package conn

import (
	"errors"
	"io/fs"
)

// ErrUnsafe says that the connection has refused a change for a reason such as those of WhyUnsafe.
var ErrUnsafe = errors.New("refused, since another user could redirect the change")

// WhyUnsafe says how a user other than root could replace what is in the folder, and which command
// ends that; "" if none could. As root, a connection over SSH changes no file whose folder has
// such a folder above it: that user could redirect the change. The rule is that of safe in ssh/host.sh.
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
