package ssh_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestOpenSSHAfterKill starts itself as a process that logs in and is killed.
func TestOpenSSHAfterKill(t *testing.T) {
	if port, err := strconv.Atoi(os.Getenv("SERVER_PORT")); err == nil {
		c := (&server{port: port, user: os.Getenv("SERVER_USER"), identity: "id", knownHosts: "known_hosts"}).config()
		c.Transport = "openssh"
		if err := open(t, c).Connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Fatal(syscall.Kill(os.Getpid(), syscall.SIGKILL))
	}
	t.Parallel()
	s := startServer(t)
	dir := t.TempDir()
	cmd := exec.Command("/proc/self/exe", "-test.run=^TestOpenSSHAfterKill$")
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), fmt.Sprint("SERVER_PORT=", s.port), "SERVER_USER="+s.user, "TMPDIR="+dir)
	if out, err := cmd.CombinedOutput(); !strings.Contains(fmt.Sprint(err), "killed") {
		t.Fatalf("got %v, want a kill: %s", err, out)
	}
	for limit := time.Now().Add(30 * time.Second); ; time.Sleep(50 * time.Millisecond) {
		files, err := os.ReadDir(dir)
		processes, _ := exec.Command("pgrep", "-af", dir).Output() // it fails if there is none
		if err == nil && len(files)+len(processes) == 0 {
			return
		}
		if time.Now().After(limit) {
			t.Fatalf("got the files %v (%v) and these processes, want none:\n%s", files, err, processes)
		}
	}
}
