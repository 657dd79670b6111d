package ssh_test

import (
	"encoding/pem"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// startAgent runs an ssh agent that holds the keys of these files after some strangers.
func startAgent(t *testing.T, strangers int, files ...string) (socket string) {
	t.Helper()
	ring := agent.NewKeyring()
	for i := range strangers {
		files = append([]string{newKey(t, filepath.Join(t.TempDir(), "stranger"+strconv.Itoa(i)))}, files...)
	}
	for _, file := range files {
		key, err := gossh.ParseRawPrivateKey([]byte(readFile(t, file)))
		if err == nil {
			err = ring.Add(agent.AddedKey{PrivateKey: key})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return serveAgent(t, ring)
}

// encryptKey writes a copy of a private key with a passphrase.
func encryptKey(t *testing.T, from, to string) {
	t.Helper()
	key, err := gossh.ParseRawPrivateKey([]byte(readFile(t, from)))
	if err != nil {
		t.Fatal(err)
	}
	block, err := gossh.MarshalPrivateKeyWithPassphrase(key, "", []byte("open sesame"))
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, to, string(pem.EncodeToMemory(block)))
}

// usualHost is a client configuration for the server. The words in capitals are replaced.
const usualHost = `
Host myhost
  HostName 127.0.0.1
  Port PORT
  User USER
  IdentityFile KEY
  UserKnownHostsFile KNOWN
`

// TestClientConfig holds that both transports connect wherever "ssh myhost" does.
func TestClientConfig(t *testing.T) {
	t.Parallel()
	findProgram(t, "ssh")
	s, jump := startServer(t), startServer(t)
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := os.MkdirAll(at("myhost"), 0o700); err != nil {
		t.Fatal(err)
	}
	both := readFile(t, s.knownHosts) + readFile(t, jump.knownHosts)
	key := publicKey(t, filepath.Join(s.dir, "host_ed25519"))
	for name, text := range map[string]string{
		"my key": readFile(t, s.identity), "myhost/id": readFile(t, s.identity), "both": both, "known hosts": both,
		"public.pub": publicKey(t, s.identity), "beside.pub": publicKey(t, s.identity), "alias": "prod " + key + "\n",
		"included": strings.ReplaceAll(usualHost, "Host myhost", "Match host myhost"),
	} {
		writeFile(t, at(name), text)
	}
	encryptKey(t, s.identity, at("encrypted"))
	words := strings.NewReplacer(
		"JUMPPORT", strconv.Itoa(jump.port), "PORT", strconv.Itoa(s.port), "USER", s.user, "JUMPKEY", jump.identity,
		"KEY", s.identity, "KNOWN", s.knownHosts, "DIR", dir, "AGENT", startAgent(t, 7, s.identity),
	)
	writeFile(t, at("included"), words.Replace(readFile(t, at("included"))))
	jumpHost := "Host jump\n  HostName 127.0.0.1\n  Port JUMPPORT\n  User USER\n  IdentityFile JUMPKEY\n  UserKnownHostsFile DIR/both\n"
	with := func(old, text string) string { return strings.Replace(usualHost, old, text, 1) }
	for what, config := range map[string]string{
		"Match with a list of hosts":    with("Host myhost", "Match host other,myhost"),
		"Match host and user":           "Match host myhost user bob\n  Port 1\n" + usualHost,
		"Match localuser":               "Match localuser bob\n  Port 1\n" + usualHost,
		"Match with another host":       "Match !host myhost\n  Port 1\nMatch host !myhost,*\n  Port 1\n" + usualHost,
		"Match exec that fails":         "Match exec \"test -d /nonexistent\"\n  Port 1\n" + usualHost,
		"Match exec that succeeds":      "Match exec \"test %n = myhost\"\n  Port PORT\nHost *\n" + with("Port PORT", "Port 1"),
		"Match final":                   usualHost + "Match final\n  ForwardAgent no\n",
		"Include":                       "Include DIR/incl*\n",
		"HostKeyAlias":                  with("KNOWN", "DIR/alias\n  HostKeyAlias prod"),
		"a file in single quotes":       with("KEY", "'DIR/my key'"),
		"a file in double quotes":       with("KEY", `"DIR/my key"`),
		"a file with tokens":            with("KEY", "DIR/%n/id"),
		"known_hosts with a space":      with("KNOWN", `/nonexistent "DIR/known hosts"`),
		"known_hosts of the machine":    with("KNOWN", "none\n  GlobalKnownHostsFile KNOWN"),
		"a missing identity first":      with("KEY", "DIR/gone\n  IdentityFile KEY"),
		"a missing identity last":       usualHost + "Host *\n  IdentityFile DIR/gone\n",
		"an unreadable identity":        with("KEY", "DIR/both\n  IdentityFile KEY"),
		"an encrypted identity first":   with("KEY", "DIR/encrypted\n  IdentityFile KEY"),
		"an encrypted key in the agent": with("KEY", "DIR/encrypted\n  IdentityAgent AGENT\n  IdentitiesOnly yes"),
		"a public key":                  with("KEY", "DIR/public.pub\n  IdentityAgent AGENT\n  IdentitiesOnly yes"),
		"only FILE.pub":                 with("KEY", "DIR/beside\n  IdentityAgent AGENT\n  IdentitiesOnly yes"),
		"an agent that is gone":         usualHost + "  IdentityAgent DIR/gone\n",
		"ProxyJump":                     jumpHost + with("KNOWN", "DIR/both\n  ProxyJump jump"),
		"ProxyJump through ProxyJump":   jumpHost + "Host middle\n  ProxyJump jump" + strings.TrimPrefix(strings.TrimSpace(usualHost), "Host myhost") + "\n" + with("KNOWN", "KNOWN\n  ProxyJump middle"),
		"ProxyCommand":                  jumpHost + with("KNOWN", "DIR/both\n  ProxyCommand ssh -F DIR/config-ProxyCommand -W %h:%p jump"),
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			file := at("config-" + strings.ReplaceAll(what, " ", "-"))
			writeFile(t, file, words.Replace(config))
			out, err := exec.Command("ssh", "-F", file, "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=yes", "myhost", "true").CombinedOutput()
			if err != nil {
				t.Fatalf("ssh does not connect: %v: %s", err, out)
			}
			for _, transport := range []string{"native", "openssh"} {
				if err := open(t, ssh.Config{Address: "myhost", SSHConfig: file, Transport: transport}).Connect(t.Context()); err != nil {
					t.Errorf("%s: %v", transport, err)
				}
			}
		})
	}
}

// TestClientConfigRefused is about client configurations with which nothing is connected.
func TestClientConfigRefused(t *testing.T) {
	t.Parallel()
	findProgram(t, "ssh")
	s := startServer(t)
	words := strings.NewReplacer("PORT", strconv.Itoa(s.port), "USER", s.user, "KEY", s.identity, "KNOWN", s.knownHosts)
	for _, row := range []struct{ what, config, says string }{
		{"UTF-16", "\xff\xfeh\x00o\x00s\x00t\x00", "begins with a byte order mark"},
		{"a byte order mark", "\ufeff" + usualHost, "byte order mark"},
		{"an unknown keyword", usualHost + "  Prot 22\n", "line 8: Bad configuration option: prot"},
		{"a circle", usualHost + "  ProxyJump a\nHost a\n  ProxyJump b\nHost b\n  ProxyJump a\n", "loop"},
		{"no usable key", strings.Replace(usualHost, "KEY", "/nonexistent/id\n  IdentityAgent none", 1), "/nonexistent/id"},
		{"a ProxyCommand that fails", usualHost + "  ProxyCommand echo no way >&2\n", "no way"},
	} {
		file := filepath.Join(t.TempDir(), "config")
		writeFile(t, file, words.Replace(row.config))
		h, err := ssh.Open(ssh.Config{Address: "myhost", SSHConfig: file})
		if err == nil {
			err = h.Connect(t.Context())
			h.Close()
		}
		if err == nil || !strings.Contains(err.Error(), row.says) {
			t.Errorf("%s: got %v, want an error that says %q", row.what, err, row.says)
		}
	}

	// ssh accepts any key here. This program does not, and names a file that is read.
	file, accepted := filepath.Join(t.TempDir(), "config"), filepath.Join(t.TempDir(), "accepted")
	for _, none := range []string{"/dev/null", "none"} {
		writeFile(t, file, words.Replace(strings.Replace(usualHost, "KNOWN", none+"\n  StrictHostKeyChecking no", 1)))
		c := ssh.Config{Address: "myhost", SSHConfig: file, AcceptedKeys: accepted}
		err := open(t, c).Connect(t.Context())
		var refusal *ssh.HostKeyError
		if !errors.As(err, &refusal) || refusal.Reason != "unknown" || refusal.File != accepted {
			t.Errorf("UserKnownHostsFile %s: got %v, want the key unknown, to be added to %s", none, err, accepted)
		}
		writeFile(t, accepted, readFile(t, s.knownHosts))
		if err := open(t, c).Connect(t.Context()); err != nil {
			t.Errorf("UserKnownHostsFile %s, and the key was added: %v", none, err)
		}
		if err := os.Remove(accepted); err != nil {
			t.Fatal(err)
		}
	}
}

// TestWithoutSSHProgram reads a plain client configuration where no ssh program is, and
// refuses what it would misread.
func TestWithoutSSHProgram(t *testing.T) {
	s := startServer(t)
	t.Setenv("PATH", t.TempDir())
	file := filepath.Join(t.TempDir(), "config")
	words := strings.NewReplacer("PORT", strconv.Itoa(s.port), "USER", s.user, "KEY", s.identity, "KNOWN", s.knownHosts)
	writeFile(t, file, words.Replace(usualHost))
	if err := open(t, ssh.Config{Address: "myhost", SSHConfig: file}).Connect(t.Context()); err != nil {
		t.Error(err)
	}
	writeFile(t, file, words.Replace(usualHost)+"Match user bob\n  Port 1\n")
	if _, err := ssh.Open(ssh.Config{Address: "myhost", SSHConfig: file}); err == nil || !strings.Contains(err.Error(), "config:8: ") {
		t.Errorf("Match: got %v, want it refused, with file and line", err)
	}
}
