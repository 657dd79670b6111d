package bootstrap

import (
	"context"
	"net"
	"strings"
	"syscall"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// walled is this machine, with an error for each connection.
type walled struct {
	conn.Reader
	err error
}

func (w walled) Dial(context.Context, string) (net.Conn, error) { return nil, w.err }

func TestPeerPorts(t *testing.T) {
	here, err := local.Dial("a")
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		err               error
		listens, untested bool
		want              string
	}{
		"closed":                {err: syscall.ECONNREFUSED},
		"reset":                 {err: syscall.ECONNREFUSED, listens: true, want: "from b (connection refused)"},
		"rejected":              {err: syscall.EHOSTUNREACH, want: "from b (no route to host)"},
		"dropped":               {err: context.DeadlineExceeded, want: "from b (timed out)"},
		"no login":              {err: conn.ErrUnreachable, untested: true},
		"no forwarding, open":   {err: conn.ErrNoForwarding, listens: true},
		"no forwarding, closed": {err: conn.ErrNoForwarding},
	} {
		port, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer port.Close()
		if !c.listens {
			port.Close()
		}
		urls := []string{"http://" + port.Addr().String()}
		hosts := map[string]conn.Reader{"a": here, "b": walled{here, c.err}}
		got, err := observePeerPorts(t.Context(), engine.Look{
			Cluster: engine.Cluster{Members: []string{"a", "b"}, PeerURLs: map[string][]string{"a": urls, "b": urls}},
			At:      func(_ context.Context, host string) (conn.Reader, error) { return hosts[host], nil },
		}, struct{}{})
		hasProblem := strings.Contains(got.Problem, c.want) && (got.Problem == "") == (c.want == "")
		if err != nil || !hasProblem || (got.Untested != nil) != c.untested {
			t.Errorf("%s: got %+v, %v; want %q, untested: %t", name, got, err, c.want, c.untested)
		}
	}
}
