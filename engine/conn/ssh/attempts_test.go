package ssh_test

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// behind returns the configuration of a host that is reached through a jump host, which accepts the key in a file.
func behind(t *testing.T, jump, target *server, transport, key string) ssh.Config {
	c := target.config()
	c.Transport, c.IdentityFiles, c.ProxyJump = transport, []string{key, target.identity}, jump.user+"@"+jump.addr
	c.KnownHosts = append(c.KnownHosts, jump.knownHosts)
	return c
}

// TestRefusedLoginIsNotRepeated counts connections, since each refused one earns a penalty from OpenSSH 9.8 on.
func TestRefusedLoginIsNotRepeated(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"native", "openssh"} {
		jump, target := startServer(t), startServer(t)
		wrong := newKey(t, filepath.Join(t.TempDir(), "wrong"))
		direct, through := target.config(), behind(t, jump, target, transport, wrong)
		direct.Transport, direct.IdentityFiles, through.Shared = transport, []string{wrong}, new(ssh.Shared)
		one := open(t, direct)
		for _, h := range []*ssh.Host{one, one, one, open(t, through), open(t, through), open(t, through)} {
			if err := h.Connect(t.Context()); !errors.Is(err, conn.ErrRefused) {
				t.Errorf("%s: got %v, want a refusal", transport, err)
			}
		}
		for _, s := range []*server{jump, target} {
			if got := strings.Count(s.log.String(), "Connection from"); got > 1 {
				t.Errorf("%s: got %d connections, want 1", transport, got)
			}
		}
	}
}

// TestBusyJumpHost has another client take the only place for a login, until the jump host has dropped a connection.
func TestBusyJumpHost(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"native", "openssh"} {
		jump, target := startServer(t, "MaxStartups 1"), startServer(t)
		other, err := net.Dial("tcp", jump.addr)
		if err == nil {
			_, err = other.Read(make([]byte, 1))
		}
		if err != nil {
			t.Fatal(err)
		}
		hasDropped := func() bool { return strings.Contains(jump.log.String(), "drop connection") }
		go func() {
			defer other.Close()
			for !hasDropped() && t.Context().Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
		}()
		if err := open(t, behind(t, jump, target, transport, jump.identity)).Connect(t.Context()); err != nil || !hasDropped() {
			t.Errorf("%s: got %v, want a connection after a dropped one", transport, err)
		}
	}
}

func TestUnknownKeyExchange(t *testing.T) {
	t.Parallel()
	c := startServer(t, "KexAlgorithms sntrup761x25519-sha512@openssh.com").config()
	if err := open(t, c).Connect(t.Context()); !strings.Contains(fmt.Sprint(err), `transport = "openssh"`) {
		t.Errorf("got %v, want the other transport as advice", err)
	}
	c.Transport = "openssh"
	if err := open(t, c).Connect(t.Context()); err != nil {
		t.Errorf("with that advice: %v", err)
	}
}
