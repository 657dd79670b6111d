//go:build linux

package supervisor

import (
	"cmp"
	"crypto/rand"
	"errors"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// notifier is the socket to which the processes of one unit send sd_notify messages. Its name
// is random, and abstract so that its length does not depend on the path of the sandbox.
type notifier struct {
	name string
	file *os.File
}

func newNotifier(s *service) (*notifier, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	n := &notifier{name: "@etcdplay/notify/" + rand.Text(), file: os.NewFile(uintptr(fd), "notify")}
	if err := cmp.Or(unix.Bind(fd, &unix.SockaddrUnix{Name: n.name}), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_PASSCRED, 1)); err != nil {
		n.close()
		return nil, err
	}
	go n.listen(s)
	return n, nil
}

func (n *notifier) close() { n.file.Close() }

func (n *notifier) listen(s *service) {
	raw, err := n.file.SyscallConn()
	if err != nil {
		return
	}
	data, oob := make([]byte, 4096), make([]byte, 256)
	for {
		var size, oobSize int
		var readErr error
		err := raw.Read(func(fd uintptr) bool {
			size, oobSize, _, _, readErr = unix.Recvmsg(int(fd), data, oob, unix.MSG_CMSG_CLOEXEC)
			return !errors.Is(readErr, unix.EAGAIN)
		})
		if err != nil || readErr != nil {
			return // the socket was closed
		}
		pid := senderPID(oob[:oobSize])
		message := string(data[:size])
		s.sendToLoop(func() {
			if s.notify == n {
				s.handleNotification(pid, message)
			}
		})
	}
}

func senderPID(oob []byte) int {
	messages, err := unix.ParseSocketControlMessage(oob)
	if err != nil {
		return 0
	}
	for i := range messages {
		if cred, err := unix.ParseUnixCredentials(&messages[i]); err == nil {
			return int(cred.Pid)
		}
	}
	return 0
}

// handleNotification handles one sd_notify message.
func (s *service) handleNotification(pid int, message string) {
	switch s.unit.svc.NotifyAccess {
	case "main":
		if s.main == nil || pid != s.main.pid {
			s.logf(4, "%s: Got notification message from PID %d, but reception only permitted for main PID %d", s.name, pid, s.mainPID)
			return
		}
	case "exec":
		if (s.main == nil || pid != s.main.pid) && (s.control == nil || pid != s.control.pid) {
			return
		}
	}
	if slices.Contains(strings.Split(message, "\n"), "READY=1") && s.state == starting && s.unit.svc.Type == "notify" {
		s.afterMainStarted()
	}
}
