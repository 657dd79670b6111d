package etcd

import (
	"context"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// quorumReads are the linearizable reads of one survey. A member's list and its health both need
// one, and each costs the cluster a round of heartbeats, so they share it. A nil *quorumReads shares
// nothing.
type quorumReads struct {
	byClient sync.Map // *pooledClient to its *request
}

// request is a request that has been sent.
type request[T any] struct {
	done   chan struct{} // closed when answer and err are set
	answer T
	err    error
}

// sendAhead calls ask in the background, which has to end with a context.
func sendAhead[T any](ask func() (T, error)) *request[T] {
	r := &request[T]{done: make(chan struct{})}
	go r.run(ask)
	return r
}

func (r *request[T]) run(ask func() (T, error)) {
	defer close(r.done)
	r.answer, r.err = ask()
}

func (r *request[T]) wait() (T, error) {
	<-r.done
	return r.answer, r.err
}

// hasFailed reports whether the request has ended with an error. It does not wait.
func (r *request[T]) hasFailed() bool {
	select {
	case <-r.done:
		return r.err != nil
	default:
		return false
	}
}

// read returns a linearizable read that c's connection has served since the survey began. A failure
// is not shared: it may be that of another request's context.
func (q *quorumReads) read(c *client) (*clientv3.GetResponse, error) {
	get := func() (*clientv3.GetResponse, error) { return c.Get(c.requestCtx, "health", clientv3.WithKeysOnly()) }
	if q == nil {
		return get()
	}
	own := &request[*clientv3.GetResponse]{done: make(chan struct{})}
	first, isShared := q.byClient.LoadOrStore(c.pooled, own)
	if !isShared {
		own.run(get)
	}
	answer, err := first.(*request[*clientv3.GetResponse]).wait()
	if err != nil && isShared {
		return get()
	}
	return answer, err
}

// statusRequest is a request for the status of a member.
type statusRequest = request[*clientv3.StatusResponse]

// askForStatuses asks each endpoint for its status. The endpoints are nearly always the client URLs
// of the members, so a survey has all its answers after one round trip.
func (a *access) askForStatuses(ctx context.Context) map[string]*statusRequest {
	all := map[string]*statusRequest{}
	for _, endpoint := range a.endpoints {
		if all[endpoint] == nil {
			all[endpoint] = sendAhead(func() (*clientv3.StatusResponse, error) { return a.readStatus(ctx, endpoint) })
		}
	}
	return all
}
