package privateetcd

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// locate returns a short path to a socket, whose real path may be longer than the 107 bytes of an address.
func (s *sockets) locate(socket Socket) string {
	return fmt.Sprintf("/proc/self/fd/%d/%s", s.opened.Fd(), socket)
}

// isolate cuts a process off from all networks. See Options.Owner.
func isolate(cmd *exec.Cmd, owner syscall.Credential) error {
	attr := cmd.SysProcAttr
	attr.Cloneflags = syscall.CLONE_NEWNET
	uid, gid := os.Geteuid(), os.Getegid()
	if uid == 0 {
		attr.Credential = &owner
		return os.Lchown(cmd.Dir, int(owner.Uid), int(owner.Gid))
	}
	attr.Cloneflags |= syscall.CLONE_NEWUSER
	attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
	attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
	return nil
}
