package hosts

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/tasks/onhost"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(nil, os.Args[2:]))
	}
	os.Exit(m.Run())
}

// newRelayedMember returns a member that serves only on the loopback address of a host without forwarding. Its peer
// port is closed.
func newRelayedMember(t *testing.T) (p *Pool, host conn.Host, client, peer string) {
	own := startServer(t, "own", "127.0.0.2")
	own.prohibits.Store(true)
	own.keepsUser.Store(true)
	client = strings.Replace(startMember(t, "127.0.0.1"), "127.0.0.1", "127.0.0.2", 1)
	closed, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	peer = closed.Addr().String()
	own.spec.Member.ClientURLs = []string{"http://" + client}
	own.spec.Member.PeerURLs = []string{"http://" + peer}
	p = newPool(t, own)
	host, err = p.Host(t.Context(), own.spec)
	if err != nil {
		t.Fatal(err)
	}
	return p, host, client, peer
}

func TestRelayIsSharedAndRestarted(t *testing.T) {
	p, _, client, _ := newRelayedMember(t)
	dialMember(t, p, client)
	first := p.relays["own"]
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			c, err := p.Dial(t.Context(), client)
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			if got, err := io.ReadAll(c); string(got) != greeting {
				t.Errorf("got %q, %v; want %q", got, err, greeting)
			}
		})
	}
	all.Wait()
	if p.relays["own"] != first {
		t.Error("a second relay was started")
	}
	first.relay.Close()
	dialMember(t, p, client)
}

func TestRelayDialsOnlyEtcd(t *testing.T) {
	p, host, _, peer := newRelayedMember(t)
	_, err := host.Dial(t.Context(), startMember(t, "127.0.0.2"))
	if !errors.Is(err, conn.ErrNoForwarding) || len(p.relays) > 0 {
		t.Errorf("another service: got %v and %d relays, want a refusal and no relay", err, len(p.relays))
	}
	_, err = host.Dial(t.Context(), peer)
	if !isPortRefused(err) || errors.Is(err, conn.ErrNoForwarding) {
		t.Errorf("closed peer port: got %v, want a refused connection", err)
	}
}

func TestMissingRelayIsNotAnAnswer(t *testing.T) {
	p, _, client, _ := newRelayedMember(t)
	host := p.connections["own"].host.(*ssh.Host)
	p.relays["own"] = &relayStart{done: make(chan struct{})}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := p.dialByRelay(ended, host, client); !errors.Is(err, conn.ErrNoForwarding) {
		t.Errorf("during the start: got %v, want ErrNoForwarding", err)
	}

	delete(p.relays, "own")
	p.end() // each start now fails
	_, err := p.Dial(t.Context(), client)
	noRoute, ok := errors.AsType[*conn.NoRouteError](err)
	if !ok || noRoute.IsClosed || !strings.Contains(err.Error(), "cannot start its relay") {
		t.Errorf("after a failed start: got %v, want a hidden member and the cause", err)
	}
}
