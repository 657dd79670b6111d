package ssh_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/lists"
)

func expectRefusal(t *testing.T, c ssh.Config, says string) {
	t.Helper()
	if err := open(t, c).Connect(t.Context()); !errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want a refusal with %q", err, says)
	}
}

// operator logs in with a key that etcdplay does not have, which stands for a second factor.
type operator struct {
	t      *testing.T
	key    string
	config ssh.Config // of etcdplay
}

func newOperator(t *testing.T, c ssh.Config, controlPath string) operator {
	dir, err := os.MkdirTemp("/tmp", "master") // the path of a socket has to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	o := operator{t: t, key: c.IdentityFiles[0], config: c}
	o.config.Transport = "openssh"
	o.config.IdentityFiles = []string{newKey(t, filepath.Join(dir, "id"))}
	o.config.SSHConfig = filepath.Join(dir, "config")
	writeFile(t, o.config.SSHConfig, fmt.Sprintf("ControlMaster auto\nControlPath \"%s/%s\"\nControlPersist 300\n", dir, controlPath))
	t.Cleanup(func() { _ = o.ssh("-O", "exit") }) // the test may have closed it
	return o
}

func (o operator) ssh(args ...string) error {
	c := o.config
	login := []string{"-F", c.SSHConfig, "-oBatchMode=yes", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-p", strconv.Itoa(c.Port), c.Address}
	return exec.Command("ssh", append(login, args...)...).Run()
}

func (o operator) logIn() {
	o.t.Helper()
	if err := o.ssh("-i", o.key, "true"); err != nil {
		o.t.Fatal(err)
	}
}

func TestBorrowedMaster(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	o := newOperator(t, s.config(), "a 100%% %C")
	expectRefusal(t, o.config, "log in with ssh first")
	o.logIn()
	native := o.config
	native.Transport = ""
	expectRefusal(t, native, "--transport openssh")

	o.config.Shared = new(ssh.Shared)
	h := open(t, o.config)
	if err := h.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if keys := o.config.Shared.HostKeys(0); len(keys) != 1 {
		t.Errorf("got the host keys %v, want one for the run journal", keys)
	}
	if _, err := h.Dial(t.Context(), fmt.Sprint("127.0.0.1:", conntest.FreePort(t, "127.0.0.1"))); !errors.Is(err, conn.ErrNoForwarding) {
		t.Errorf("a failure without a reason: got %v, want that other routes are tried", err)
	}
	if err := o.ssh("-O", "exit"); err != nil {
		t.Fatal(err)
	}
	o.logIn()
	if _, err := h.Stat(t.Context(), "/"); err != nil {
		t.Errorf("with a new master: %v", err)
	}
	tunnel, err := h.Dial(t.Context(), s.addr)
	if err != nil {
		t.Fatal(err)
	}
	tunnel.Close()
	h.Close()
	if err := o.ssh("true"); err != nil {
		t.Errorf("the master does not work after Close: %v", err)
	}
}

func TestBorrowedMasterHostKey(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	o := newOperator(t, s.config(), "%C")
	o.logIn()
	resumed := o.config
	resumed.Shared = new(ssh.Shared)
	resumed.Shared.Expect([]ssh.HostKey{{Addr: s.addr, Key: "ssh-ed25519 SHA256:earlier"}})
	expectRefusal(t, resumed, "the record of this run")
	for says, known := range map[string]string{
		"is unknown":  "",
		"has changed": "* " + publicKey(t, s.identity),
		"is revoked":  readFile(t, s.knownHosts) + strings.ReplaceAll(readFile(t, s.knownHosts), "[", "@revoked ["),
	} {
		writeFile(t, s.knownHosts, known+"\n")
		expectRefusal(t, o.config, says)
	}
}

// TestBorrowedMasterOfAnother has a ControlPath that does not tell ports and users apart.
func TestBorrowedMasterOfAnother(t *testing.T) {
	t.Parallel()
	first, second := startServer(t), startServer(t)
	for path, says := range map[string]string{"master": "leads to another address", "%h": "neither in /etc/ssh"} {
		o := newOperator(t, first.config(), path)
		o.logIn()
		c := o.config
		c.User = "daemon"
		expectRefusal(t, c, "not a login of the user daemon")
		c = o.config
		c.Port = second.port
		c.KnownHosts = []string{second.knownHosts}
		expectRefusal(t, c, says)
		c.IdentityFiles = []string{second.identity}
		if err := open(t, c).Connect(t.Context()); err != nil {
			t.Errorf("with a key of its own: %v", err)
		}
	}
}

func TestBorrowedMasterWithFewSessions(t *testing.T) {
	t.Parallel()
	o := newOperator(t, startServer(t, "MaxSessions 2").config(), "%C")
	o.logIn()
	h := open(t, o.config)
	errs := lists.MapParallel(make([]int, 5), func(int) error {
		_, err := ssh.Script(t.Context(), h, "sleep 2")
		return err
	})
	if err := errors.Join(errs...); err != nil {
		t.Error(err)
	}
}

func TestBorrowedMasterOfLostHost(t *testing.T) {
	t.Parallel()
	p, c := startProxied(t, startServer(t))
	c.Keepalive = time.Second
	c.ConnectTimeout = 5 * time.Second
	o := newOperator(t, c, "%C")
	o.logIn()
	h := open(t, o.config)
	if err := h.Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	p.freeze()
	if _, err := h.Stat(t.Context(), "/"); err == nil {
		t.Error("a silent host has answered")
	}
	if err := o.ssh("-O", "check"); err != nil {
		t.Errorf("the master was closed: %v", err)
	}
}
