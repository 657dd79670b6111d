package etcdclient

import (
	"context"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// The connection of a kept client breaks whenever its member restarts.
func TestPoolClosesReplacedClient(t *testing.T) {
	for users, wantsClosed := range []bool{true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		old := &pooledClient{key: "a", users: users, client: clientv3.NewCtxClient(ctx), cancel: cancel}
		pool := &clientPool{keep: true, byKey: map[string]*pooledClient{"a": old}}
		if _, _, err := pool.acquire(t.Context(), "a", old, func(*pooledClient) error { return nil }); err != nil {
			t.Fatal(err)
		}
		if isClosed := ctx.Err() != nil; isClosed != wantsClosed {
			t.Errorf("with %d users: got closed = %v, want %v", users, isClosed, wantsClosed)
		}
	}
}
