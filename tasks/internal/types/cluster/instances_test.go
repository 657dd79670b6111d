package cluster

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// TestTwoWaysToOneMember: a second URL, as of a load balancer, is not a second cluster, also while clients write.
func TestTwoWaysToOneMember(t *testing.T) {
	c := boot(t, 1)
	own := c.nodes[0].client
	c.dial = func(ctx context.Context, _ string) (net.Conn, error) {
		return dialTCP(ctx, strings.TrimPrefix(own, "http://"))
	}
	endpoints := []string{own, freeURL(t, "127.0.4.9")}
	client := c.client()
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	writing.Go(func() {
		for ctx.Err() == nil {
			_, _ = client.Put(ctx, "key", "value") // the count of keys below shows that writes have arrived
		}
	})
	for range 10 {
		if got := etcdclient.Survey(ctx, c.look(), endpoints); !got.Known {
			t.Fatal(got.Why)
		}
	}
	if got := etcdclient.ListInstances(ctx, c.look(), endpoints); len(got) != 1 || len(got[0].Endpoints) != 2 || got[0].Keys != 1 {
		t.Errorf("got %+v, want one cluster with both endpoints and one key", got)
	}
}
