package etcdclient

import (
	"context"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// quorumReads are the linearizable reads of one survey. A member's list and its health both need
// one, and each costs the cluster a round of heartbeats, so they share it. A nil *quorumReads shares
// nothing.
type quorumReads struct {
	byClient sync.Map // *pooledClient to the *sharedCall of its read
	outage
}

// Read returns a linearizable read that c's connection has served since the survey began.
func (q *quorumReads) Read(c *Client) (*clientv3.GetResponse, error) {
	get := func(ctx context.Context) (*clientv3.GetResponse, error) {
		return c.Get(ctx, "health", clientv3.WithKeysOnly())
	}
	if q == nil {
		return get(c.RequestCtx)
	}
	return share(&q.byClient, c.pooled, func() (answer *clientv3.GetResponse, err error) {
		err = q.limit(c.RequestCtx, c.Endpoint, func(ctx context.Context) (err error) {
			answer, err = get(ctx)
			return err
		})
		return answer, err
	})
}

// share returns the answer of the first call with this key, which calls keeps. A failure is not shared: it may be
// that of another request's context.
func share[T any](calls *sync.Map, key any, ask func() (T, error)) (T, error) {
	kept, isShared := calls.LoadOrStore(key, &sharedCall[T]{done: make(chan struct{})})
	first := kept.(*sharedCall[T])
	if !isShared {
		defer close(first.done)
		first.answer, first.err = ask()
		return first.answer, first.err
	}
	<-first.done
	if first.err != nil {
		return ask()
	}
	return first.answer, nil
}

// sharedCall has a channel instead of a sync.Once, because waiting for a mutex stops the clock of testing/synctest.
type sharedCall[T any] struct {
	done   chan struct{}
	answer T
	err    error
}
