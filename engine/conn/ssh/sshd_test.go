package ssh_test

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// server is a genuine sshd on a loopback address, for one test.
type server struct {
	dir        string
	addr       string // 127.0.0.1:port
	port       int
	user       string
	identity   string // path of a private key that may log in
	knownHosts string // path of a known_hosts file that knows the server
	log        *lockedBuffer
	perl       string // path of what the server has in place of perl, if not empty
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// keyTypes are the host keys that a server has.
var keyTypes = []string{"ed25519", "ecdsa", "rsa"}

// findProgram finds a program, also where only root looks.
func findProgram(t testing.TB, name string) string {
	t.Helper()
	for _, dir := range []string{"/usr/sbin", "/usr/bin", "/sbin", "/bin"} {
		if p := filepath.Join(dir, name); exists(p) {
			return p
		}
	}
	conntest.Skip(t, "there is no "+name+" on this machine")
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// startServer runs sshd with these lines added to its configuration. The host's
// own ledger is not used: sshd sees a private one.
func startServer(t testing.TB, lines ...string) *server {
	t.Helper()
	return startServerIn(t, []string{"--mount"}, lines...)
}

// startServerIn is startServer in these namespaces of unshare.
func startServerIn(t testing.TB, namespaces []string, lines ...string) *server {
	t.Helper()
	return startServerWith(t, "", namespaces, lines...)
}

// startServerWith is startServerIn where this program is in place of perl.
func startServerWith(t testing.TB, perl string, namespaces []string, lines ...string) *server {
	t.Helper()
	sshd := findProgram(t, "sshd")
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	s := &server{dir: t.TempDir(), user: me.Username, log: new(lockedBuffer), perl: perl}
	s.identity = newKey(t, filepath.Join(s.dir, "id"))
	s.knownHosts = filepath.Join(s.dir, "known_hosts")
	config := append(lines,
		"ListenAddress 127.0.0.1", "PidFile none", "StrictModes no", "UsePAM no",
		"PermitRootLogin prohibit-password", "AuthorizedKeysFile "+writeAuthorizedKeys(t, s.identity), "LogLevel VERBOSE",
		"Subsystem sftp internal-sftp",
		"SetEnv SHLVL=1", // bash then skips ~/.bashrc, which on some machines takes seconds
	)
	if !strings.Contains(fmt.Sprint(lines), "MaxStartups") {
		config = append(config, "MaxStartups 100")
	}
	if os.Geteuid() != 0 { // ledger and lease are then in the folder in which a login begins
		config = append(config, fmt.Sprintf(`ForceCommand cd '%s' && eval "$SSH_ORIGINAL_COMMAND"`, s.dir))
	}
	for _, kind := range keyTypes {
		file := filepath.Join(s.dir, "host_"+kind)
		writeKey(t, file, newHostKey(t, kind))
		config = append(config, "HostKey "+file)
	}
	for !s.listen(t, namespaces, sshd, config) {
		t.Logf("port %d was taken meanwhile", s.port)
	}
	return s
}

// listen starts sshd on a free port. It returns false if something else has taken
// the port in the meantime.
func (s *server) listen(t testing.TB, namespaces []string, sshd string, config []string) bool {
	t.Helper()
	s.port = conntest.FreePort(t, "127.0.0.1")
	s.addr = net.JoinHostPort("127.0.0.1", strconv.Itoa(s.port))
	var known strings.Builder
	for _, kind := range keyTypes {
		fmt.Fprintf(&known, "[127.0.0.1]:%d %s\n", s.port, publicKey(t, filepath.Join(s.dir, "host_"+kind)))
	}
	writeFile(t, s.knownHosts, known.String())
	file := filepath.Join(s.dir, "sshd_config")
	writeFile(t, file, strings.Join(append(config, "Port "+strconv.Itoa(s.port)), "\n")+"\n")
	return s.run(t, namespaces, sshd, file)
}

// writeAuthorizedKeys copies the key's public half to where every user can read it.
func writeAuthorizedKeys(t testing.TB, identity string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "etcdplay-authorized-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	file := filepath.Join(dir, "keys")
	writeFile(t, file, publicKey(t, identity)+"\n")
	if err := errors.Join(os.Chmod(dir, 0o755), os.Chmod(file, 0o644)); err != nil {
		t.Fatal(err)
	}
	return file
}

// run starts sshd and waits until it says that it listens: a connection could
// reach another program on that port. It returns false if the port is taken.
func (s *server) run(t testing.TB, namespaces []string, sshd, config string) bool {
	t.Helper()
	cmd := exec.Command(sshd, "-D", "-e", "-f", config)
	if os.Geteuid() == 0 {
		for _, dir := range []string{"/run/sshd", "/run/etcdplay", "/var/lib/etcdplay"} {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				t.Fatal(err)
			}
		}
		cmd = exec.Command(findProgram(t, "unshare"), slices.Concat(namespaces, []string{
			"/bin/sh", "-c",
			"mount -t tmpfs -o mode=0700 run /run/etcdplay && mount -t tmpfs -o mode=0700 lib /var/lib/etcdplay && " +
				`if [ -n "$PERL" ]; then mount --bind "$PERL" /usr/bin/perl || exit; fi; exec "$@"`, "sh", sshd, "-D", "-e", "-f", config,
		})...)
		cmd.Env = append(os.Environ(), "PERL="+s.perl)
	}
	cmd.Stderr = s.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		if t.Failed() {
			t.Logf("sshd said:\n%s", s.log)
		}
	})
	listens := fmt.Sprintf("Server listening on 127.0.0.1 port %d.", s.port)
	for deadline := time.Now().Add(time.Minute); !strings.Contains(s.log.String(), listens); {
		select {
		case err := <-ended:
			ended <- err
			if strings.Contains(s.log.String(), fmt.Sprintf("Bind to port %d on 127.0.0.1 failed: Address already in use", s.port)) {
				return false
			}
			t.Fatalf("sshd ended: %v\n%s", err, s.log)
		case <-time.After(5 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			t.Fatalf("sshd does not listen\n%s", s.log)
		}
	}
	return true
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// publicKey is the type and key of a key's public half.
func publicKey(t testing.TB, file string) string {
	t.Helper()
	data, err := os.ReadFile(file + ".pub")
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(strings.Fields(string(data))[:2], " ")
}

// newHostKey makes a key of one of the keyTypes. All servers have the same RSA key,
// since making one takes longer than everything else about a server.
func newHostKey(t testing.TB, kind string) crypto.Signer {
	t.Helper()
	var key crypto.Signer
	var err error
	switch kind {
	case "ed25519":
		_, key, err = ed25519.GenerateKey(rand.Reader)
	case "ecdsa":
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	case "rsa":
		key, err = rsaKey()
	}
	if err != nil {
		t.Fatal(err)
	}
	return key
}

var rsaKey = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// newKey makes an ed25519 key without a passphrase.
func newKey(t testing.TB, file string) string {
	t.Helper()
	writeKey(t, file, newHostKey(t, "ed25519"))
	return file
}

// writeKey writes both halves of a key.
func writeKey(t testing.TB, file string, key crypto.Signer) {
	t.Helper()
	block, err := gossh.MarshalPrivateKey(key, "a test")
	if err != nil {
		t.Fatal(err)
	}
	public, err := gossh.NewPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, file, string(pem.EncodeToMemory(block)))
	writeFile(t, file+".pub", string(gossh.MarshalAuthorizedKey(public)))
}

// config is how the server is reached.
func (s *server) config() ssh.Config {
	return ssh.Config{
		Name: "host", Address: "127.0.0.1", Port: s.port, User: s.user,
		IdentityFiles: []string{s.identity}, KnownHosts: []string{s.knownHosts},
		ConnectTimeout: time.Minute, // the machine may be busy with other tests
	}
}

// open opens the server's host, to be closed with the test.
func open(t testing.TB, c ssh.Config) *ssh.Host {
	t.Helper()
	h, err := ssh.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}
