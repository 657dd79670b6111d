package hosts

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	gossh "golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// server is an SSH server in this process, on a loopback address of its own. It
// accepts every login, runs commands with /bin/sh and forwards connections.
type server struct {
	spec   engine.HostSpec
	signer gossh.Signer

	silent    atomic.Bool  // accepts connections and never answers
	prohibits atomic.Bool  // forwards no connections
	keepsUser atomic.Bool  // runs commands as the user of the test, who may run the test binary
	connected atomic.Int64 // connections to the server
	logins    atomic.Int64
	forwarded atomic.Int64 // connections made for clients
}

// unprivileged is the user and group that the shells run as if the test runs as root,
// so that they do not use what belongs to this machine's root.
const unprivileged = 65534

// startServer starts the server of host name, which listens at address.
func startServer(t *testing.T, name, address string) *server {
	t.Helper()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := gossh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	home, err := os.MkdirTemp("", "etcdplay-hosts-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	if os.Geteuid() == 0 {
		if err := os.Chown(home, unprivileged, unprivileged); err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	s := &server{signer: signer, spec: engine.HostSpec{Name: name, Address: address}}
	s.spec.Connection.Kind, s.spec.Connection.Port = "ssh", l.Addr().(*net.TCPAddr).Port
	config := &gossh.ServerConfig{PublicKeyCallback: func(gossh.ConnMetadata, gossh.PublicKey) (*gossh.Permissions, error) {
		return nil, nil
	}}
	config.AddHostKey(signer)
	var all sync.WaitGroup
	ended := make(chan struct{})
	t.Cleanup(func() {
		close(ended)
		l.Close()
		all.Wait()
	})
	all.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.connected.Add(1)
			all.Go(func() {
				defer c.Close()
				if s.silent.Load() {
					<-ended
					return
				}
				s.serve(c, config, home)
			})
		}
	})
	return s
}

func (s *server) serve(c net.Conn, config *gossh.ServerConfig, home string) {
	client, channels, requests, err := gossh.NewServerConn(c, config)
	if err != nil {
		return // the client sees it too
	}
	s.logins.Add(1)
	go gossh.DiscardRequests(requests)
	var all sync.WaitGroup
	defer all.Wait()
	defer client.Close()
	for n := range channels {
		switch n.ChannelType() {
		case "session":
			if channel, requests, err := n.Accept(); err == nil {
				all.Go(func() { s.runCommand(channel, requests, home) })
			}
		case "direct-tcpip":
			all.Go(func() { s.forward(n) })
		default:
			_ = n.Reject(gossh.UnknownChannelType, "not supported")
		}
	}
}

// forward connects a client to the address that it asks for.
func (s *server) forward(n gossh.NewChannel) {
	if s.prohibits.Load() {
		_ = n.Reject(gossh.Prohibited, "open failed")
		return
	}
	var to struct {
		Host       string
		Port       uint32
		OriginHost string
		OriginPort uint32
	}
	if err := gossh.Unmarshal(n.ExtraData(), &to); err != nil {
		_ = n.Reject(gossh.ConnectionFailed, err.Error())
		return
	}
	target, err := net.Dial("tcp", net.JoinHostPort(to.Host, fmt.Sprint(to.Port)))
	if err != nil {
		_ = n.Reject(gossh.ConnectionFailed, err.Error())
		return
	}
	defer target.Close()
	s.forwarded.Add(1)
	channel, requests, err := n.Accept()
	if err != nil {
		return
	}
	defer channel.Close()
	go gossh.DiscardRequests(requests)
	go func() {
		_, _ = io.Copy(target, channel)
		target.Close()
	}()
	_, _ = io.Copy(channel, target)
}

func (s *server) runCommand(channel gossh.Channel, requests <-chan *gossh.Request, home string) {
	defer channel.Close()
	for r := range requests {
		var line struct{ Text string }
		if r.Type != "exec" || gossh.Unmarshal(r.Payload, &line) != nil {
			_ = r.Reply(false, nil)
			continue
		}
		_ = r.Reply(true, nil)
		go gossh.DiscardRequests(requests)
		cmd := exec.Command("/bin/sh", "-c", line.Text)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = channel, channel, channel.Stderr()
		cmd.Dir = home
		if os.Geteuid() == 0 && !s.keepsUser.Load() {
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: unprivileged, Gid: unprivileged}}
		}
		var status struct{ Code uint32 }
		var ended *exec.ExitError
		if err := cmd.Run(); errors.As(err, &ended) {
			status.Code = uint32(ended.ExitCode())
		}
		_, _ = channel.SendRequest("exit-status", false, gossh.Marshal(&status))
		return
	}
}

// newPool returns a pool of these servers' hosts, whose keys are known.
func newPool(t *testing.T, servers ...*server) *Pool {
	t.Helper()
	dir := t.TempDir()
	_, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	block, err := gossh.MarshalPrivateKey(private, "a test")
	if err != nil {
		t.Fatal(err)
	}
	identity, known := filepath.Join(dir, "id"), filepath.Join(dir, "known_hosts")
	var specs []engine.HostSpec
	var lines []byte
	for _, s := range servers {
		specs = append(specs, s.spec)
		lines = fmt.Appendf(lines, "[%s]:%d %s", s.spec.Address, s.spec.Connection.Port, gossh.MarshalAuthorizedKey(s.signer.PublicKey()))
	}
	if err := errors.Join(os.WriteFile(identity, pem.EncodeToMemory(block), 0o600), os.WriteFile(known, lines, 0o600)); err != nil {
		t.Fatal(err)
	}
	p := New(specs, func(spec engine.HostSpec) ssh.Config {
		return ssh.Config{
			Name: spec.Name, Address: spec.Address, Port: spec.Connection.Port, User: "somebody",
			IdentityFiles: []string{identity}, KnownHosts: []string{known}, ConnectTimeout: time.Minute,
		}
	})
	t.Cleanup(p.Close)
	return p
}

// startMember listens at address like a member of the cluster, and greets whoever
// connects. It returns host:port.
func startMember(t *testing.T, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(address, "0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = io.WriteString(c, greeting)
			c.Close()
		}
	}()
	return l.Addr().String()
}

const greeting = "etcd"
