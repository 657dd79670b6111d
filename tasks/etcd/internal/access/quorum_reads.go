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

// Read returns a linearizable read that c's connection has served since the survey began. A failure
// is not shared: it may be that of another request's context.
func (q *quorumReads) Read(c *Client) (*clientv3.GetResponse, error) {
	get := func() (*clientv3.GetResponse, error) { return c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly()) }
	if q == nil {
		return get()
	}
	first, isShared := q.byClient.LoadOrStore(c.pooled, sync.OnceValues(get))
	answer, err := first.(func() (*clientv3.GetResponse, error))()
	if err != nil && isShared {
		return get()
	}
	return answer, err
}
