package v2client

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
)

// TestBinding has a load balancer that alternates between the right cluster and another one.
func TestBinding(t *testing.T) {
	var changes [2]atomic.Int32
	var addresses [2]string
	for i, id := range []string{"a", "b"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Etcd-Cluster-Id", id)
			if r.Method != http.MethodGet {
				changes[i].Add(1)
			}
		}))
		defer server.Close()
		addresses[i] = server.Listener.Addr().String()
	}
	var dials atomic.Int32
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addresses[(dials.Add(1)-1)%2])
	}
	endpoint := "http://" + addresses[0]
	a, err := New(engine.Look{Cluster: engine.Cluster{ID: "a"}, Dial: dial}, Reach{Endpoints: []string{endpoint}})
	if err != nil {
		t.Fatal(err)
	}
	for _, method := range []string{http.MethodPost, http.MethodGet} {
		if _, err := a.request(t.Context(), method, endpoint, "/v2/members", nil, nil); err != nil {
			t.Errorf("%s to the right cluster: %v", method, err)
		}
		if _, err := a.request(t.Context(), method, endpoint, "/v2/members", nil, nil); !errors.As(err, new(*binding.MismatchError)) {
			t.Errorf("%s to the other cluster: got %v, want a mismatch", method, err)
		}
	}
	if right, other := changes[0].Load(), changes[1].Load(); right != 1 || other != 0 {
		t.Errorf("got %d changes of the right cluster and %d of the other, want 1 and 0", right, other)
	}
}
