package privateetcd

import (
	"errors"
	"os/exec"
	"path/filepath"
	"syscall"
)

func (s *sockets) locate(socket Socket) string { return filepath.Join(s.dir.Path, string(socket)) }

func isolate(*exec.Cmd, syscall.Credential) error {
	return errors.New("macOS has no network namespaces")
}
