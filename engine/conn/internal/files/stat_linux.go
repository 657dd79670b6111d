package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// isMissingCall reports whether the kernel may lack a system call. Some seccomp filters answer unknown calls with EPERM.
func isMissingCall(err error) bool { return errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EPERM) }

// describer describes files during one call.
type describer struct {
	owners nameCache
	mounts map[string]bool // nil until they are needed
}

func newDescriber() *describer { return &describer{owners: nameCache{}} }

// describe describes the entry, or its descriptor if the name is empty. p is its path.
func (d *describer) describe(e entry, p string) (conn.Info, error) {
	st, err := e.statx()
	isMount := st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
	if err == nil && st.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT == 0 { // before Linux 5.8
		isMount, err = d.isListedAsMount(e)
	}
	if err != nil {
		return conn.Info{}, &fs.PathError{Op: "stat", Path: p, Err: err}
	}
	return conn.Info{
		Path:   p,
		Mode:   Mode(uint32(st.Mode)),
		Size:   int64(st.Size),
		Owner:  d.owners.lookUp("u", st.Uid, userName),
		Group:  d.owners.lookUp("g", st.Gid, groupName),
		Device: unix.Mkdev(st.Dev_major, st.Dev_minor),
		Inode:  st.Ino,
		MTime:  time.Unix(st.Mtime.Sec, int64(st.Mtime.Nsec)),
		Mount:  isMount,
	}, nil
}

// statx uses fstatat before Linux 4.11.
func (e entry) statx() (st unix.Statx_t, err error) {
	const flags = unix.AT_SYMLINK_NOFOLLOW | unix.AT_EMPTY_PATH
	err = unix.Statx(e.dirfd, e.name, flags, unix.STATX_BASIC_STATS, &st)
	if !isMissingCall(err) {
		return st, err
	}
	var old unix.Stat_t
	err = unix.Fstatat(e.dirfd, e.name, &old, flags)
	seconds, nanoseconds := old.Mtim.Unix()
	return unix.Statx_t{
		Mode: uint16(old.Mode), Size: uint64(old.Size), Uid: old.Uid, Gid: old.Gid, Ino: old.Ino,
		Dev_major: unix.Major(old.Dev), Dev_minor: unix.Minor(old.Dev),
		Mtime: unix.StatxTimestamp{Sec: seconds, Nsec: uint32(nanoseconds)},
	}, err
}

// isListedAsMount looks the entry up in /proc. Its errors wrap no cause, which would say that the entry does not exist.
func (d *describer) isListedAsMount(e entry) (bool, error) {
	const problem = "cannot tell whether it is a mount point; check that /proc is mounted: %v"
	if d.mounts == nil {
		text, err := os.ReadFile("/proc/self/mountinfo")
		if err != nil {
			return false, fmt.Errorf(problem, err)
		}
		d.mounts = MountPoints(string(text))
	}
	dir, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", e.dirfd))
	if err != nil {
		return false, fmt.Errorf(problem, err)
	}
	return d.mounts[path.Join(dir, e.name)], nil
}
