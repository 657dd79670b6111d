package hosts

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

// dialMember connects to a member and reads its greeting.
func dialMember(t *testing.T, p *Pool, addr string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := p.Dial(ctx, addr)
	if err != nil {
		t.Fatalf("dial %s: %v", addr, err)
	}
	defer c.Close()
	if got, err := io.ReadAll(c); string(got) != greeting {
		t.Fatalf("%s: got %q, %v; want %q", addr, got, err, greeting)
	}
}

// TestSecondWay reaches a member whose own host accepts connections and never answers
// them, as a host with a broken sshd does.
func TestSecondWay(t *testing.T) {
	own, other := startServer(t, "own", "127.0.0.1"), startServer(t, "other", "127.0.0.2")
	p := newPool(t, own, other)
	member := startMember(t, "127.0.0.1")
	if _, err := p.Host(t.Context(), other.spec); err != nil {
		t.Fatal(err)
	}
	own.silent.Store(true)
	dialMember(t, p, member)
	if own.logins.Load() != 0 || other.forwarded.Load() != 1 {
		t.Errorf("%d logins on the member's host and %d connections through the other one, want 0 and 1", own.logins.Load(), other.forwarded.Load())
	}
}

// TestDirectWay reaches a member from here if no host can be logged in to, but not where the host is
// another one than it was.
func TestDirectWay(t *testing.T) {
	own, changed := startServer(t, "own", "127.0.0.1"), startServer(t, "changed", "127.0.0.2")
	real := changed.signer
	changed.signer = own.signer // which known_hosts gets
	p := newPool(t, own, changed)
	changed.signer, p.KeysApart = real, true
	own.silent.Store(true)
	dialMember(t, p, startMember(t, "127.0.0.1"))
	var refused *ssh.HostKeyError
	if c, err := p.Dial(t.Context(), startMember(t, "127.0.0.2")); !errors.As(err, &refused) {
		t.Errorf("got %v, %v, want the host key refused", c, err)
	}
}

// TestOwnWay reaches members through their own hosts while these answer, also a member
// that listens only on the loopback address of its host.
func TestOwnWay(t *testing.T) {
	own, other := startServer(t, "own", "127.0.0.2"), startServer(t, "other", "127.0.0.3")
	p := newPool(t, own, other)
	dialMember(t, p, startMember(t, "127.0.0.2"))
	_, port, err := net.SplitHostPort(startMember(t, "127.0.0.1"))
	if err != nil {
		t.Fatal(err)
	}
	dialMember(t, p, net.JoinHostPort("127.0.0.2", port))
	if n := other.connected.Load(); n != 0 {
		t.Errorf("%d connections to a host that was not needed", n)
	}
}

// TestRefusedKeyEndsCommand shows a host key that is not the known one. While nothing
// may be changed yet, no other host is contacted after that.
func TestRefusedKeyEndsCommand(t *testing.T) {
	changed, other := startServer(t, "changed", "127.0.0.1"), startServer(t, "other", "127.0.0.2")
	real := changed.signer
	changed.signer = other.signer // which known_hosts gets
	p := newPool(t, changed, other)
	changed.signer = real
	var ended atomic.Int64
	p.OnKeyRefused = func() { ended.Add(1) }

	var refused *ssh.HostKeyError
	if _, err := p.Host(t.Context(), changed.spec); !errors.As(err, &refused) {
		t.Fatalf("got %v, want the host key refused", err)
	}
	if _, err := p.Host(t.Context(), other.spec); !errors.As(err, &refused) {
		t.Errorf("another host: got %v, want the refused key", err)
	}
	if !errors.As(p.KeyRefused(), &refused) || ended.Load() != 1 {
		t.Errorf("got %v, and the command was ended %d times, want once", p.KeyRefused(), ended.Load())
	}
	if n := other.connected.Load(); n != 0 {
		t.Errorf("%d connections to another host after the key was refused", n)
	}
}

// TestRefusedKeyDuringRun does not end a run, which may have to clean up elsewhere.
func TestRefusedKeyDuringRun(t *testing.T) {
	changed, other := startServer(t, "changed", "127.0.0.1"), startServer(t, "other", "127.0.0.2")
	changed.signer = other.signer
	p := newPool(t, changed, other)
	p.OnKeyRefused = func() { t.Error("the command was ended") }
	p.AllowChanges()
	var refused *ssh.HostKeyError
	if _, err := p.Host(t.Context(), changed.spec); !errors.As(err, &refused) {
		t.Fatalf("got %v, want the host key refused", err)
	}
	if _, err := p.Host(t.Context(), other.spec); err != nil {
		t.Errorf("another host: %v", err)
	}
}

// TestOneLogin lets tasks, looks at a member and an early connection ask for the same
// host at the same time.
func TestOneLogin(t *testing.T) {
	s := startServer(t, "host", "127.0.0.1")
	p := newPool(t, s)
	member := startMember(t, "127.0.0.1")
	p.Prepare(t.Context(), s.spec, false)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			host, err := p.Host(t.Context(), s.spec)
			if err != nil {
				t.Error(err)
				return
			}
			if _, err := host.Stat(t.Context(), "/"); err != nil {
				t.Error(err)
			}
		})
		all.Go(func() {
			c, err := p.Dial(t.Context(), member)
			if err != nil {
				t.Error(err)
				return
			}
			c.Close()
		})
	}
	all.Wait()
	if n := s.logins.Load(); n != 1 {
		t.Errorf("%d logins, want one", n)
	}
	contacts := p.Contacts()
	if len(contacts) != 1 || contacts[0].Host != "host" || contacts[0].Key == "" {
		t.Errorf("contacts: got %+v, want the key of the host", contacts)
	}
	if again := p.Contacts(); len(again) != 0 {
		t.Errorf("contacts that were returned before: %+v", again)
	}
}

// TestChangeNeedsLease writes a file on a host with and without the lease.
func TestChangeNeedsLease(t *testing.T) {
	s := startServer(t, "host", "127.0.0.1")
	p := newPool(t, s)
	host, err := p.Host(t.Context(), s.spec)
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "etcdplay-leased-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	if os.Geteuid() == 0 {
		if err := os.Chown(dir, unprivileged, unprivileged); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(dir, "made")
	lost := errors.New("the lease is lost")
	leased, ok := host.(leasedHost)
	if !ok {
		t.Fatalf("the pool returns a %T, which changes hosts without asking for the lease", host)
	}
	leased.check = func(context.Context) error { return lost }
	if err := leased.Mkdir(t.Context(), path, conn.Attr{}); !errors.Is(err, lost) {
		t.Errorf("without the lease: got %v, want %v", err, lost)
	}
	if _, err := host.Stat(t.Context(), path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the folder was made without the lease: %v", err)
	}
	if err := host.Mkdir(t.Context(), path, conn.Attr{}); err != nil {
		t.Errorf("with the lease: %v", err)
	}
	if _, err := os.Stat(path); err != nil {
		t.Error(err)
	}
}

// TestHostForPlan reads a file that changes: one plan sees it as it was, and the run after it as it is.
func TestHostForPlan(t *testing.T) {
	s := startServer(t, "own", "127.0.0.1")
	p := newPool(t, s)
	dir := t.TempDir()
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil { // its shell has another user
		t.Fatal(err)
	}
	file := filepath.Join(dir, "file")
	for _, c := range []struct{ text, inPlan, inRun string }{{"one", "one", "one"}, {"two", "one", "two"}} {
		if err := os.WriteFile(file, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		for _, x := range []struct {
			host func(context.Context, engine.HostSpec) (conn.Host, error)
			want string
		}{{p.HostForPlan, c.inPlan}, {p.Host, c.inRun}} {
			h, err := x.host(t.Context(), s.spec)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := h.ReadFile(t.Context(), file); string(got) != x.want {
				t.Errorf("got %q, %v; want %q", got, err, x.want)
			}
		}
	}
	p.AllowChanges()
	h, err := p.HostForPlan(t.Context(), s.spec)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := h.ReadFile(t.Context(), file); string(got) != "two" {
		t.Errorf("during a run: got %q, %v", got, err)
	}
}
