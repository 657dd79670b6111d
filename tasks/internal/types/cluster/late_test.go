package cluster

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
)

// TestLateAnswer: a member that is silent for a moment, as one is whose disk is
// busy, is asked a second time before it is called unhealthy; one that stays
// silent is unhealthy.
func TestLateAnswer(t *testing.T) {
	t.Parallel()
	c := boot(t, 3)
	late := strings.TrimPrefix(c.nodes[1].client, "http://")
	for _, tc := range []struct {
		silent  time.Duration // from the first time that it is asked
		healthy int
	}{
		{silent: etcdclient.ReadTimeout + 200*time.Millisecond, healthy: 3},
		{silent: time.Hour, healthy: 2},
	} {
		awake := sync.OnceValue(func() <-chan time.Time {
			passed := make(chan time.Time)
			time.AfterFunc(tc.silent, func() { close(passed) })
			return passed
		})
		c.dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == late {
				select {
				case <-ctx.Done():
					return nil, ctx.Err()
				case <-awake():
				}
			}
			return dialTCP(ctx, addr)
		}
		_, r, err := c.read(healthType(), map[string]cty.Value{})
		if err != nil {
			t.Fatal(err)
		}
		if got := r.GetAttr("healthy").LengthInt(); got != tc.healthy {
			t.Errorf("silent for %s: %d are healthy, want %d (%#v)", tc.silent, got, tc.healthy, r)
		}
	}
}

// TestHiddenMember refuses to remove a member whose host prohibits forwarding, also if the survey times out while
// other routes are still being tried.
func TestHiddenMember(t *testing.T) {
	t.Parallel()
	c := boot(t, 3)
	hidden := strings.TrimPrefix(c.nodes[1].client, "http://")
	l := c.look()
	l.Kept = &engine.Kept{}
	defer l.Kept.Close()
	l.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != hidden {
			return dialTCP(ctx, addr)
		}
		route.Of(l).NoteProhibited(addr, &conn.NoRouteError{Host: "b", Address: addr})
		<-ctx.Done()
		return nil, ctx.Err()
	}
	seen := etcdclient.Survey(t.Context(), l, l.Cluster.Endpoints)
	m := seen.Members[1]
	if err := seen.MayRemove(m.ID, false).Err(); err == nil || !strings.Contains(err.Error(), "prohibits forwarding") {
		t.Errorf("got %v, want a refusal that names the forwarding", err)
	}
	if err := seen.MayRemove(m.ID, true).Err(); err != nil {
		t.Errorf("with consent: got %v, want no refusal", err)
	}
}
