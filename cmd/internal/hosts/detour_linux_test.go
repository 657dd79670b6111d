package hosts

import (
	"errors"
	"net"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// TestNoForwarding dials ports that the inventory does not name, so no relay is used.
func TestNoForwarding(t *testing.T) {
	const address = "127.0.0.2"
	onLoopback := func(t *testing.T) string {
		_, port, _ := net.SplitHostPort(startMember(t, "127.0.0.1"))
		return net.JoinHostPort(address, port)
	}
	closed := func(t *testing.T) string {
		l, err := net.Listen("tcp", address+":0")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		return l.Addr().String()
	}
	for _, c := range []struct {
		name, listen string
		member       func(*testing.T) string
		want         string
	}{
		{"open port", "http://0.0.0.0:2379", func(t *testing.T) string { return startMember(t, address) }, "connected"},
		{"closed port", "http://0.0.0.0:2379", closed, "refused"},
		{"serves on loopback", "http://0.0.0.0:2379", onLoopback, "hidden"},
		{"will serve on loopback", "http://127.0.0.1:2379", closed, "closed, without a route"},
	} {
		t.Run(c.name, func(t *testing.T) {
			own := startServer(t, "own", address)
			own.prohibits.Store(true)
			own.spec.Member.ListenClientURLs = []string{c.listen}
			p := newPool(t, own)
			if _, err := p.Host(t.Context(), own.spec); err != nil {
				t.Fatal(err)
			}
			to, err := p.Dial(t.Context(), c.member(t))
			noRoute, lacksRoute := errors.AsType[*conn.NoRouteError](err)
			got := "another error"
			switch {
			case err == nil:
				got = "connected"
				to.Close()
			case lacksRoute && noRoute.IsClosed:
				got = "closed, without a route"
			case lacksRoute:
				got = "hidden"
			case isPortRefused(err):
				got = "refused"
			}
			if got != c.want {
				t.Errorf("got %s (%v), want %s", got, err, c.want)
			}
		})
	}
}

// TestSecondWayProhibited reaches a member with a broken sshd, although the first other host prohibits forwarding.
func TestSecondWayProhibited(t *testing.T) {
	own, other := startServer(t, "own", "127.0.0.1"), startServer(t, "other", "127.0.0.2")
	p := newPool(t, own, other)
	if _, err := p.Host(t.Context(), other.spec); err != nil {
		t.Fatal(err)
	}
	own.silent.Store(true)
	other.prohibits.Store(true)
	dialMember(t, p, startMember(t, "127.0.0.1"))
}
