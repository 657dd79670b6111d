package files

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// These values are those of the kernel.
const (
	maxLinks      = 40     // MAXSYMLINKS
	procRootInode = 1      // PROC_ROOT_INO
	noSymfollow   = 0x2000 // ST_NOSYMFOLLOW
)

// openStepwise does what openat2 does with RESOLVE_IN_ROOT and RESOLVE_NO_MAGICLINKS. The kernel gets one name at a
// time, and follows neither a link nor "..". So a link that is swapped in meanwhile cannot lead out of the root.
func openStepwise(root int, p string, flags int) (int, error) {
	dirs := descent{root}
	defer dirs.returnTo(0)
	names := strings.Split(p, "/")
	links := 0
	for len(names) > 0 {
		next := entry{dirs.current(), names[0]}
		names = names[1:]
		switch next.name {
		case "", ".":
			continue
		case "..":
			dirs.returnTo(max(len(dirs)-2, 0))
			continue
		}
		isLast := len(names) == 0
		if isLast && flags&unix.O_NOFOLLOW != 0 {
			return next.open(flags)
		}
		target, err := next.readTarget(strings.Join(names, "") == "")
		switch {
		case err != nil:
			return -1, err
		case target != "":
			links++
			if links > maxLinks {
				return -1, unix.ELOOP
			}
			if target[0] == '/' {
				dirs.returnTo(0)
			}
			names = append(strings.Split(target, "/"), names...)
		case isLast:
			return next.open(flags)
		default:
			fd, err := next.open(unix.O_PATH | unix.O_DIRECTORY) // O_DIRECTORY triggers an automount
			if err != nil {
				return -1, err
			}
			dirs = append(dirs, fd)
		}
	}
	return entry{dirs.current(), "."}.open(flags)
}

// descent is the open directories from the root, which has depth 0, down to the current directory.
type descent []int

func (d *descent) current() int { return (*d)[len(*d)-1] }

// returnTo closes the directories below a depth.
func (d *descent) returnTo(depth int) {
	for _, fd := range (*d)[depth+1:] {
		unix.Close(fd)
	}
	*d = (*d)[:depth+1]
}

// open never follows a symbolic link.
func (e entry) open(flags int) (int, error) {
	return unix.Openat(e.dirfd, e.name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
}

// readTarget returns the target of a symbolic link, and "" for any other file. It fails for a link that openat2 would
// not follow.
func (e entry) readTarget(endsPath bool) (string, error) {
	fd, err := e.open(unix.O_PATH)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	var link, dir unix.Stat_t
	if err := unix.Fstat(fd, &link); err != nil {
		return "", err
	}
	if link.Mode&unix.S_IFMT != unix.S_IFLNK {
		return "", nil
	}
	if err := unix.Fstat(e.dirfd, &dir); err != nil {
		return "", err
	}
	var system unix.Statfs_t
	if err := unix.Fstatfs(fd, &system); err != nil {
		return "", err
	}
	isMagic := system.Type == unix.PROC_SUPER_MAGIC && dir.Ino != procRootInode // /proc/1/root is, and /proc/self is not
	if isMagic || system.Flags&noSymfollow != 0 {
		return "", unix.ELOOP
	}
	if endsPath && mayBePlanted(link, dir) && protectsSymlinks() {
		return "", unix.EACCES
	}
	return readOpenLink(fd)
}

// mayBePlanted reports whether the link belongs to another user, and is in a directory like /tmp.
func mayBePlanted(link, dir unix.Stat_t) bool {
	const shared = unix.S_ISVTX | unix.S_IWOTH
	isTrusted := int(link.Uid) == os.Geteuid() || link.Uid == dir.Uid
	return !isTrusted && dir.Mode&shared == shared
}

// protectsSymlinks reports whether the kernel refuses to follow a link that may be planted.
func protectsSymlinks() bool {
	setting, _ := os.ReadFile("/proc/sys/fs/protected_symlinks") // if it cannot be read, the protection applies
	return string(setting) != "0\n"
}
