package hosts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/onhost"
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

// newSharingPool has three hosts without forwarding. The third member serves only on loopback. dial skips the direct
// route, which is always open on this machine.
func newSharingPool(t *testing.T) (p *Pool, dial func(member int)) {
	var servers []*server
	var addresses []string
	for i, listener := range []string{"127.0.0.2", "127.0.0.3", "127.0.0.1"} {
		s := startServer(t, fmt.Sprint("host", i), fmt.Sprint("127.0.0.", i+2))
		s.prohibits.Store(true)
		s.keepsUser.Store(true)
		addresses = append(addresses, strings.Replace(startMember(t, listener), listener, s.spec.Address, 1))
		s.spec.Member.ClientURLs = []string{"http://" + addresses[i]}
		servers = append(servers, s)
	}
	p = newPool(t, servers...)
	return p, func(member int) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c, err := p.dialSharedOrOwnRelay(ctx, servers[member].spec, addresses[member])
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if got, err := io.ReadAll(c); string(got) != greeting {
			t.Errorf("member %d: got %q, %v; want %q", member, got, err, greeting)
		}
	}
}

func TestOneRelayForAllMembers(t *testing.T) {
	p, dial := newSharingPool(t)
	for member, want := range []int{1, 1, 2} {
		dial(member)
		if len(p.relays) != want {
			t.Errorf("after member %d: got %d relays, want %d", member, len(p.relays), want)
		}
	}
	p.sharedRelay.relay.Close()
	dial(1)
	dial(0)
}

func TestSharedRelayAvoidsHungHost(t *testing.T) {
	t.Parallel()
	p, dial := newSharingPool(t)
	hung := &relayStart{done: make(chan struct{})}
	defer close(hung.done)
	p.relays["host0"] = hung
	dialMember(t, p, strings.TrimPrefix(p.specs[1].Member.ClientURLs[0], "http://"))
	dial(0)
}
