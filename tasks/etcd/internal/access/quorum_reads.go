package access

import (
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// quorumReads are the linearizable reads of one survey. A member's list and its health both need
// one, and each costs the cluster a round of heartbeats, so they share it. A nil *quorumReads shares
// nothing.
type quorumReads struct {
	byClient sync.Map // *pooledClient to the function that returns its read
}

// Read returns a linearizable read that c's connection has served since the survey began.
func (q *quorumReads) Read(c *Client) (*clientv3.GetResponse, error) {
	get := func() (*clientv3.GetResponse, error) { return c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly()) }
	if q == nil {
		return get()
	}
	return share(&q.byClient, c.pooled, get)
}

// share returns the answer of the first call with this key, which calls keeps. A failure is not shared: it may be
// that of another request's context.
func share[T any](calls *sync.Map, key any, ask func() (T, error)) (T, error) {
	first, isShared := calls.LoadOrStore(key, sync.OnceValues(ask))
	answer, err := first.(func() (T, error))()
	if err != nil && isShared {
		return ask()
	}
	return answer, err
}
