package privateetcd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(Verbs(), os.Args[2:]))
	}
	os.Exit(m.Run())
}

func TestOnlyPrivateSockets(t *testing.T) {
	t.Setenv("ETCD_LISTEN_CLIENT_HTTP_URLS", "http://127.0.0.1:0") // of the operator's own member
	expectPrivate(t, "")
}

func TestOnlyPrivateSocketsOfReleases(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	for _, version := range []string{"3.4", "3.5", "3.6", "3.7"} {
		binary := filepath.Join(os.Getenv("ETCDPLAY_ETCDS"), version, "etcd")
		if _, err := os.Stat(binary); err != nil {
			t.Skipf("needs etcd %s: make etcds", version)
		}
		expectPrivate(t, binary)
	}
}

// expectPrivate starts an etcd below a path that is too long for the address of a socket.
func expectPrivate(t *testing.T, binary string) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("long", 30))
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	e, err := Start(t.Context(), Options{Binary: binary, Dir: dir, Data: "data"})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Stop()
	for _, socket := range []Socket{Clients, Metrics} {
		for dial := e.Dialer(socket); ; {
			if c, err := dial(t.Context()); err == nil {
				_ = c.Close() // nothing was sent
				break
			}
			select {
			case <-e.Ended():
				t.Fatalf("%s has ended: %s", binary, e.Stop().Output)
			case <-time.After(10 * time.Millisecond):
			}
		}
	}
	process := fmt.Sprint("/proc/", e.cmd.Process.Pid)
	tcp, _ := os.ReadFile(process + "/net/tcp")
	tcp6, _ := os.ReadFile(process + "/net/tcp6") // the kernel may lack IPv6
	files, _ := filepath.Glob(process + "/fd/*")
	for _, file := range files {
		target, _ := os.Readlink(file)
		inode, isSocket := strings.CutPrefix(strings.TrimSuffix(target, "]"), "socket:[")
		if isSocket && strings.Contains(string(tcp)+string(tcp6), " "+inode+" ") {
			t.Errorf("%s has a TCP socket", binary)
		}
	}
	if info, err := os.Stat(process + "/cwd"); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the sockets are in %v, %v; want a private directory", info, err)
	}
	e.Stop()
	if left, err := filepath.Glob(dir + "/*"); len(left) != 1 {
		t.Errorf("got %v, %v; want only the data", left, err)
	}
}

func TestIsolation(t *testing.T) {
	own, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("readlink", "/proc/self/ns/net")
	cmd.Dir = t.TempDir()
	onhost.EndWithParent(cmd)
	if err := isolate(cmd, syscall.Credential{}); err != nil {
		t.Fatal(err)
	}
	got, err := cmd.Output()
	if errors.Is(err, os.ErrPermission) {
		t.Skip("this user may not create namespaces")
	}
	if err != nil || strings.TrimSpace(string(got)) == own {
		t.Errorf("got the network %s, %v; want another one than %s", got, err, own)
	}
}
