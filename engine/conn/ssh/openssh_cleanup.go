package ssh

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// cleanupScript waits for the end of its stdin. It then closes the master in the directory $1, and removes that
// directory. A master that is still logging in exits when it cannot create its socket.
const cleanupScript = `trap "" TERM; read -r _; ssh -F none -o "ControlPath=$1/master" -O exit master; rm -rf -- "$1"`

// makePrivateDir creates the directory for etcdplay's own master, and starts a process that cleans up if etcdplay is
// killed. The master would otherwise stay logged in for ever.
func makePrivateDir() (dir string, remove func() error, err error) {
	dir, err = os.MkdirTemp("", "etcdplay-ssh-")
	if err != nil {
		return "", nil, err
	}
	cmd := lastingCommand("/bin/sh", "-c", cleanupScript, "sh", dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	_, err = cmd.StdinPipe() // cmd keeps it open until Wait
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("start the cleanup for the system's ssh: %w", err), os.Remove(dir))
	}
	return dir, func() error {
		err := os.RemoveAll(dir)
		_ = cmd.Process.Kill() // somebody else may have killed it
		_ = cmd.Wait()         // it reports the kill
		return err
	}, nil
}
