package systemd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// walledHost fails with err if "NAME>ADDRESS" matches closed. Without err, it gets no answer there.
type walledHost struct {
	conn.Reader
	name, closed string
	err          error
}

func (h walledHost) Dial(ctx context.Context, address string) (net.Conn, error) {
	switch {
	case !regexp.MustCompile(h.closed).MatchString(h.name + ">" + address):
		c, _ := net.Pipe()
		return c, nil
	case h.err == nil:
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, h.err
}

func TestPeerPort(t *testing.T) {
	members := []world.Member{
		{Host: "a", Health: world.Healthy, PeerURLs: []string{"http://a:2380"}},
		{Host: "c", Health: world.Healthy, PeerURLs: []string{"http://c:2380"}},
		{Host: "down"},
	}
	for _, c := range []struct {
		closed string
		err    error
		want   string
	}{
		{"down>", nil, "0 <nil>"},
		{">b", errors.New("no route to host"), "0 a and c cannot connect to the peer port of b at http://b:2380 (no route to host)"},
		{"c>b", nil, "0 c cannot connect to the peer port of b at http://b:2380 (no answer"},
		{">", errors.New("session open refused"), "2 <nil>"},
		{"a>b", conn.ErrNoForwarding, "1 <nil>"},
		{"a>b", conn.ErrUnreachable, "1 <nil>"},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := engine.Look{Cluster: engine.Cluster{PeerURLs: map[string][]string{"b": {"http://b:2380"}}}}
			l.At = func(_ context.Context, name string) (conn.Reader, error) {
				return walledHost{name: name, closed: c.closed, err: c.err}, nil
			}
			untested, blocked := tryPeerPort(t.Context(), l, "b", members)
			if got := fmt.Sprint(len(untested), blocked); !strings.HasPrefix(got, c.want) {
				t.Errorf("%s: got %q, want %q", c.closed, got, c.want)
			}
			if got := describeFailure(blocked); blocked != nil && !strings.Contains(got, "would not work") {
				t.Errorf("%s: the probe %s", c.closed, got)
			}
		})
	}
}

// startingHost has a unit that never gets as far as etcd.
type startingHost struct{ conn.Host }

func (startingHost) Name() string { return "b" }

func (startingHost) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{ActiveState: "activating", SubState: "start-pre"}, nil
}

func (startingHost) Query(context.Context, conn.Command) (conn.Result, error) {
	return conn.Result{}, nil
}

func (startingHost) Journal(context.Context, conn.JournalQuery) ([]conn.JournalEntry, error) {
	return nil, nil
}

func TestSlowProbeProvesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe{Look: engine.Look{Host: startingHost{}}, Host: startingHost{}}
		err := p.judgeStart(t.Context(), 1, nil)
		if got := describeFailure(err); !strings.HasPrefix(got, "did not finish") {
			t.Errorf("after %v, the probe %s", err, got)
		}
	})
}
