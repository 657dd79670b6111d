package datamove

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// confinement is the properties of a unit that change which directories its processes see or may write.
type confinement map[string]string

// A host of a sandbox has none of these properties.
const confinementScript = `[ -n "$SANDBOX_ROOT" ] || systemctl show -p DynamicUser -p RootDirectory -p RootImage -p ProtectSystem \
	-p ProtectHome -p ReadOnlyPaths -p InaccessiblePaths -p TemporaryFileSystem -p BindPaths -p BindReadOnlyPaths -- "$1"`

func readConfinement(ctx context.Context, r conn.Reader, unit string) (confinement, error) {
	out, err := query(ctx, r, confinementScript, unit)
	if err != nil {
		return nil, fmt.Errorf("systemctl show %s: %w", unit, err)
	}
	return parseProperties(out), nil
}

// covers reports whether a list of paths has dir, or a directory above it. An entry may have several paths and options,
// separated by colons.
func (c confinement) covers(property, dir string) bool {
	paths := strings.Fields(strings.ReplaceAll(c[property], ":", " "))
	return slices.ContainsFunc(paths, func(p string) bool { return isWithin(dir, strings.TrimLeft(p, "-+")) })
}

func isInHome(dir string) bool { return isWithin(dir, "/home") || isWithin(dir, "/root") }

// check refuses a unit whose etcd would not see dir as the host does.
func (c confinement) check(unit, dir string) error {
	const id = "unit-sees-directory"
	if c["DynamicUser"] == "yes" {
		return refuse(id, "give the unit a permanent user first, with User= and without DynamicUser=",
			"%s has DynamicUser=yes, so its user owns only what is in its StateDirectory=", unit)
	}
	for _, property := range []string{"RootDirectory", "RootImage"} {
		if c[property] != "" {
			return refuse(id, byHand, "%s has %s=%s, so etcd does not see the directories of the host", unit, property, c[property])
		}
	}
	const help = "choose another directory, or change that setting of the unit"
	if isInHome(dir) && (c["ProtectHome"] == "yes" || c["ProtectHome"] == "tmpfs") {
		return refuse(id, help, "ProtectHome=%s of %s hides %s from etcd", c["ProtectHome"], unit, dir)
	}
	for _, property := range []string{"InaccessiblePaths", "TemporaryFileSystem", "BindPaths", "BindReadOnlyPaths"} {
		if c.covers(property, dir) {
			return refuse(id, help, "%s=%s of %s changes what etcd sees at %s", property, c[property], unit, dir)
		}
	}
	return nil
}

// makesReadOnly reports whether etcd can write to dir only with ReadWritePaths=.
func (c confinement) makesReadOnly(dir string) bool {
	isProtectedHome := isInHome(dir) && c["ProtectHome"] == "read-only"
	return c["ProtectSystem"] == "strict" || isProtectedHome || c.covers("ReadOnlyPaths", dir)
}

// renderDropin returns the drop-in with which the unit waits for the file system of dir, and may write there.
// RequiresMountsFor= alone would let etcd start without the disk once its entry in fstab is gone.
func (c confinement) renderDropin(dir, mountPoint string) string {
	text := "# Written by etcdplay move-data. etcd must not start without the file system of its data.\n[Unit]\nRequiresMountsFor=" + dir + "\n"
	if mountPoint != "/" {
		text += "AssertPathIsMountPoint=" + mountPoint + "\n"
	}
	if c.makesReadOnly(dir) {
		text += "\n[Service]\nReadWritePaths=" + dir + "\n"
	}
	return text
}

// entersScript prints "no" if the user and the groups of process $1 cannot enter the directory $2. Only root can try that.
const entersScript = `[ -z "$SANDBOX_ROOT" ] && [ "$(id -u)" = 0 ] || exit 0
set -e
status=$(cat "/proc/$1/status")
uid=$(echo "$status" | awk '/^Uid:/ { print $5 }')
gid=$(echo "$status" | awk '/^Gid:/ { print $5 }')
groups=$(echo "$status" | awk '/^Groups:/ { for (i = 2; i <= NF; i++) printf ",%s", $i }')
chroot --userspec="$uid:$gid" --groups="$gid$groups" / sh -c '[ -x "$0" ] || echo no' "$2"`

// checkEntry refuses a directory that the etcd with this process ID cannot enter.
func checkEntry(ctx context.Context, r conn.Reader, pid int, dir string) error {
	out, err := query(ctx, r, entersScript, strconv.Itoa(pid), dir)
	if err != nil {
		return fmt.Errorf("it is not known whether etcd's user can enter %s: %w", dir, err)
	}
	if out != "" {
		return refuse("can-write", "allow that with chmod o+x. To find the closed directory, run on that host: namei -l "+dir, "etcd's user cannot enter %s", dir)
	}
	return nil
}
