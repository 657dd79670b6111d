package ssh_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// TestOpenSSHHostKeys holds that the system's ssh refuses a host's key in the same
// words as the native transport, with its fingerprint and where it belongs.
func TestOpenSSHHostKeys(t *testing.T) {
	t.Parallel()
	findProgram(t, "ssh")
	s := startServer(t)
	file := filepath.Join(s.dir, "host_ed25519")
	key, _, _, _, err := gossh.ParseAuthorizedKey([]byte(publicKey(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	other := publicKey(t, newKey(t, filepath.Join(t.TempDir(), "other")))
	name := fmt.Sprintf("[127.0.0.1]:%d", s.port)
	for _, row := range []struct{ known, reason, says string }{
		{"# nothing\n", "unknown", "add the key to "},
		{name + " " + other + "\n", "changed", "known_hosts:1"},
		{name + " " + publicKey(t, file) + "\n@revoked " + name + " " + publicKey(t, file) + "\n", "revoked", "known_hosts"},
	} {
		c := s.config()
		c.Transport = "openssh"
		c.KnownHosts = []string{filepath.Join(t.TempDir(), "known_hosts")}
		writeFile(t, c.KnownHosts[0], row.known)
		err := open(t, c).Connect(t.Context())
		var refusal *ssh.HostKeyError
		if !errors.As(err, &refusal) || !errors.Is(err, conn.ErrRefused) {
			t.Errorf("%s: got %v, want the key refused", row.reason, err)
			continue
		}
		if refusal.Reason != row.reason || refusal.Host != s.addr || refusal.Fingerprint != gossh.FingerprintSHA256(key) {
			t.Errorf("%s: got %+v", row.reason, refusal)
		}
		if !strings.Contains(err.Error(), row.says) || !strings.Contains(err.Error(), c.KnownHosts[0]) || strings.Contains(err.Error(), "debug1") {
			t.Errorf("%s: got %v, want it to say %q and the file", row.reason, err, row.says)
		}
	}

	// Other failures are told without the details.
	c := s.config()
	c.Transport, c.IdentityFiles = "openssh", []string{newKey(t, filepath.Join(t.TempDir(), "stranger"))}
	err = open(t, c).Connect(t.Context())
	if !errors.Is(err, conn.ErrRefused) || !strings.Contains(err.Error(), "Permission denied") || strings.Contains(err.Error(), "debug1") {
		t.Errorf("a stranger: got %v", err)
	}
}

// TestOpenSSHAcceptNew holds that accept-new refuses a key that the client configuration
// knows to be another one.
func TestOpenSSHAcceptNew(t *testing.T) {
	t.Parallel()
	findProgram(t, "ssh")
	s := startServer(t)
	dir := t.TempDir()
	known, file := filepath.Join(dir, "known"), filepath.Join(dir, "config")
	other := publicKey(t, newKey(t, filepath.Join(dir, "other")))
	writeFile(t, file, "UserKnownHostsFile "+known+"\n")
	c := s.config()
	c.Transport, c.HostKeyPolicy, c.AcceptedKeys = "openssh", "accept-new", filepath.Join(dir, "accepted")
	c.KnownHosts, c.SSHConfig = nil, file
	writeFile(t, known, fmt.Sprintf("[127.0.0.1]:%d %s\n", s.port, other))
	var refusal *ssh.HostKeyError
	if err := open(t, c).Connect(t.Context()); !errors.As(err, &refusal) || refusal.Reason != "changed" {
		t.Errorf("another key is known: got %v, want it refused", err)
	}
	writeFile(t, known, "")
	if err := open(t, c).Connect(t.Context()); err != nil {
		t.Errorf("no key is known: %v", err)
	}
	if text := readFile(t, c.AcceptedKeys); !strings.Contains(text, " ssh-ed25519 ") { // ssh may hash the name
		t.Errorf("accepted keys: got %q", text)
	}
}

// TestInterrupted keeps the connection of the system's ssh when the user interrupts the
// program at a terminal.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	findProgram(t, "ssh")
	s := startServer(t)
	c := s.config()
	c.Transport = "openssh"
	h := open(t, c)
	for range 2 {
		if err := h.Connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := ssh.InterruptMaster(h); err != nil {
			t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
	}
	if n := strings.Count(s.log.String(), "Accepted publickey"); n != 1 {
		t.Errorf("connected %d times, want once", n)
	}
}
