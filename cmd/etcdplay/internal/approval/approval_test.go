package approval

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/planfile"
)

const hash = "sha256:d7bc470a822082797aa24667296c15b47f0e3eec58c158e7b88926ee5a06f8ac"

// folder is one in which ssh-keygen works.
type folder struct {
	*testing.T
	dir string
}

func newFolder(t *testing.T) folder {
	if _, err := exec.LookPath("ssh-keygen"); err != nil {
		conntest.Skip(t, err.Error())
	}
	return folder{t, t.TempDir()}
}

func (f folder) path(name string) string { return filepath.Join(f.dir, name) }

func (f folder) write(name, text string) {
	f.Helper()
	if err := os.WriteFile(f.path(name), []byte(text), 0o600); err != nil {
		f.Fatal(err)
	}
}

func (f folder) read(name string) string {
	f.Helper()
	text, err := os.ReadFile(f.path(name))
	if err != nil {
		f.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// try runs ssh-keygen with this input.
func (f folder) try(input string, args ...string) (string, error) {
	cmd := exec.Command("ssh-keygen", args...)
	cmd.Dir, cmd.Stdin = f.dir, strings.NewReader(input)
	out, err := cmd.Output()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok {
		err = errors.New(string(ended.Stderr))
	}
	return string(out), err
}

func (f folder) keygen(args ...string) {
	f.Helper()
	if _, err := f.try("", args...); err != nil {
		f.Fatalf("ssh-keygen %s: %v", strings.Join(args, " "), err)
	}
}

func (f folder) newKey(name string, args ...string) {
	f.Helper()
	f.keygen(append([]string{"-q", "-N", "", "-f", name}, args...)...)
}

// signers returns the keys that a configuration finds.
func (f folder) signers(c ssh.Config) []gossh.Signer {
	f.Helper()
	keys, done, err := c.SigningKeys(f.Context())
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(done)
	return keys
}

// accepted reports whether ssh-keygen takes the approval for that of the person.
func (f folder) accepted(signers, person string, s planfile.Signature) error {
	f.Helper()
	f.write("allowed", signers)
	f.write("signature", s.Signature)
	_, err := f.try(Text(hash), "-Y", "verify", "-f", "allowed", "-I", person, "-n", Namespace, "-s", "signature")
	return err
}

func (f folder) check(signers string, s ...planfile.Signature) []Checked {
	f.Helper()
	all, found := ReadSigners("allowed", []byte(signers))
	if len(found) > 0 {
		f.Fatal(found[0].Detail)
	}
	return all.Check(hash, s, time.Now())
}

// TestKeys has every kind of key sign here and with ssh-keygen, each of which accepts what the other
// has signed. The keys come from files, and from an agent.
func TestKeys(t *testing.T) {
	f := newFolder(t)
	f.newKey("ca", "-t", "ed25519")
	socket := startAgent(f)
	for name, args := range map[string][]string{
		"ed25519": {"-t", "ed25519"}, "ecdsa": {"-t", "ecdsa", "-b", "384"}, "rsa": {"-t", "rsa", "-b", "2048"}, "locked": {"-t", "ed25519"},
	} {
		f.newKey(name, args...)
		f.keygen("-q", "-s", "ca", "-I", "id", "-n", "alice@example.com,admin", "-V", "-1h:+1h", name+".pub")
		if name == "locked" {
			f.keygen("-q", "-p", "-P", "", "-N", "open sesame", "-f", name)
		} else if out, err := exec.Command("sh", "-c", `SSH_AUTH_SOCK="$1" ssh-add -q "$2"`, "sh", socket, f.path(name)).CombinedOutput(); err != nil {
			t.Fatalf("ssh-add: %v: %s", err, out)
		}
		fromFile := f.signers(ssh.Config{IdentityFiles: []string{f.path(name)}, AskPassphrase: ask})
		if len(fromFile) != 2 {
			t.Fatalf("%s: got %d keys, want the certificate and the key", name, len(fromFile))
		}
		allowed := map[bool]string{
			true:  "alice@example.com cert-authority " + f.read("ca.pub"),
			false: "alice@example.com " + f.read(name+".pub"),
		}
		for i, key := range fromFile {
			f.both(name, allowed[i == 0], key)
		}
		if name == "locked" {
			continue
		}
		f.write("text", Text(hash))
		for _, file := range []string{name, name + "-cert.pub"} {
			f.keygen("-Y", "sign", "-n", Namespace, "-f", file, "text")
			s, err := Read(hash, []byte(f.read("text.sig")))
			if err != nil {
				t.Fatalf("%s, signed with ssh-keygen: %v", file, err)
			}
			if got := f.check(allowed[file != name], s); got[0].Problem != "" || got[0].By != "alice@example.com" {
				t.Errorf("%s, signed with ssh-keygen: got %+v", file, got[0])
			}
			if err := os.Remove(f.path("text.sig")); err != nil {
				t.Fatal(err)
			}
		}
	}
	held := f.signers(ssh.Config{AgentSocket: socket})
	if len(held) < 6 {
		t.Errorf("the agent has %d keys, want 3 and their certificates", len(held))
	}
	for _, key := range held {
		allowed := "alice@example.com " + string(gossh.MarshalAuthorizedKey(key.PublicKey()))
		if strings.Contains(key.PublicKey().Type(), "-cert-") {
			allowed = "alice@example.com cert-authority " + f.read("ca.pub")
		}
		f.both("agent, "+key.PublicKey().Type(), allowed, key)
	}
}

func ask(context.Context, string) ([]byte, error) { return []byte("open sesame"), nil }

// both signs with the key, and has both programs check that.
func (f folder) both(name, allowed string, key gossh.Signer) {
	f.Helper()
	s, err := Sign(hash, key)
	if err != nil {
		f.Fatalf("%s: %v", name, err)
	}
	if got := f.check(allowed, s); got[0].Problem != "" || got[0].By != "alice@example.com" {
		f.Errorf("%s: got %+v", name, got[0])
	}
	if err := f.accepted(allowed, "alice@example.com", s); err != nil {
		f.Errorf("%s: ssh-keygen does not accept the signature: %v", name, err)
	}
}

func startAgent(f folder) string {
	f.Helper()
	socket := f.path("agent")
	cmd := exec.Command("ssh-agent", "-D", "-a", socket)
	if err := cmd.Start(); err != nil {
		conntest.Skip(f.T, err.Error())
	}
	f.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if c, err := net.Dial("unix", socket); err == nil {
			c.Close()
			return socket
		}
	}
	f.Fatal("ssh-agent does not listen")
	return ""
}
