package datamove

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

//go:embed mounts.sh
var mountsScript string

// mount is what mounts.sh prints of one directory, which need not be a mount point.
type mount map[string]string

func (m mount) dir() string     { return m["Dir"] }
func (m mount) isMounted() bool { return m["Type"] != "" }

// readMounts returns dir and the directories above it, the root directory last.
func readMounts(ctx context.Context, r conn.Reader, dir string) (all []mount, err error) {
	dirs := []string{dir}
	for dir != "/" {
		dir = path.Dir(dir)
		dirs = append(dirs, dir)
	}
	out, err := query(ctx, r, mountsScript, dirs...)
	if err != nil {
		return nil, fmt.Errorf("the mounts of %s cannot be read: %w", dirs[0], err)
	}
	for text := range strings.SplitSeq(out, "\n\n") {
		if m := mount(parseProperties(text)); m.dir() != "" {
			all = append(all, m)
		}
	}
	return all, nil
}

// findLastingMount returns the mount point of the file system that has dir; "/" in a sandbox. The error is a refusal
// if dir would not be the same directory after a reboot.
func findLastingMount(ctx context.Context, r conn.Reader, dir string) (string, error) {
	all, err := readMounts(ctx, r, dir)
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(all, mount.isMounted)
	if i < 0 {
		return "/", nil
	}
	own := all[i]
	if err := own.checkStorage(); err != nil {
		return "", err
	}
	var checked []string
	for len(all) > 0 {
		m := all[0]
		all = all[1:]
		if m.dir() == "/" || slices.Contains(checked, m.dir()) {
			continue
		}
		checked = append(checked, m.dir())
		if err := m.checkBoot(); err != nil {
			return "", err
		}
		if source := m["BoundFrom"]; source != "" { // whose own file system has to return, too
			behind, err := readMounts(ctx, r, source)
			if err != nil {
				return "", err
			}
			all = append(all, behind...)
		}
	}
	return own.dir(), nil
}

// checkStorage refuses a file system that cannot keep data.
func (m mount) checkStorage() error {
	if inspect.IsInMemory(m["Type"], m["Source"]) {
		return refuse("mount-returns", "choose a directory on a disk", "%s is in memory (%s), so a reboot would delete the data", m.dir(), m["Type"])
	}
	if slices.Contains(strings.Split(m["Options"], ","), "ro") {
		return refuse("can-write", "mount it read-write, also in /etc/fstab", "%s is mounted read-only", m.dir())
	}
	return nil
}

// findDeclaration returns the file that lists the mount; "" if none does.
func (m mount) findDeclaration() string {
	switch {
	case m["InFstab"] == "yes":
		return "/etc/fstab"
	case m["SourcePath"] == "/proc/self/mountinfo": // systemd has only seen that it is mounted
		return m["FragmentPath"]
	}
	return cmp.Or(m["SourcePath"], m["FragmentPath"])
}

// checkBoot refuses a directory on which the next boot would mount something else than it has now.
func (m mount) checkBoot() error {
	const id = "mount-returns"
	const declare = "add it to /etc/fstab without noauto, and run systemctl daemon-reload. Or enable a mount unit for it"
	declaredIn := m.findDeclaration()
	isTarget := func(unit string) bool { return strings.HasSuffix(unit, ".target") }
	isPartOfBoot := slices.ContainsFunc(strings.Fields(m["WantedBy"]+" "+m["RequiredBy"]), isTarget)
	isUntilReboot := slices.Contains([]string{"transient", "enabled-runtime"}, m["UnitFileState"]) || strings.HasPrefix(m["FragmentPath"], "/run/systemd/system/")
	isUnread := m["NeedDaemonReload"] == "yes" || (m["InFstab"] == "yes" && m["FragmentPath"] == "")
	switch {
	case !m.isMounted() && declaredIn == "":
		return nil
	case !m.isMounted():
		return refuse(id, "mount it, or remove that entry and run systemctl daemon-reload",
			"%s is not mounted, although %s lists it, so a later mount would hide the data", m.dir(), declaredIn)
	case isUnread:
		return refuse(id, "run on that host: systemctl daemon-reload",
			"systemd has not read %s since it changed, so it is not known whether %s is mounted after a reboot", declaredIn, m.dir())
	case m["FragmentPath"] == "" || isUntilReboot:
		return refuse(id, declare, "%s would not be mounted after a reboot: neither /etc/fstab nor a permanent mount unit lists it", m.dir())
	case m["UnitFileState"] == "disabled":
		return refuse(id, "run on that host: systemctl enable '"+m["Unit"]+"'", "%s would not be mounted after a reboot: %s is not enabled", m.dir(), declaredIn)
	case !isPartOfBoot:
		return refuse(id, declare, "%s would not be mounted after a reboot: %s lists it, but not for the boot, as with the option noauto", m.dir(), declaredIn)
	case m["SameSource"] != "yes" && m["BoundFrom"] == "":
		return refuse(id, "correct that entry, and run systemctl daemon-reload",
			"%s is mounted from %s, but %s would mount %s there after a reboot", m.dir(), m["Source"], declaredIn, m["What"])
	}
	return nil
}
