package etcdclient

import (
	"context"
	"io"
	"sync"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/connectivity"

	"github.com/etcdplay/etcdplay/engine"
)

// clientPool shares one client per endpoint between the requests of a task and, in a
// run, between tasks. It never hands out a client whose connection is broken but creates
// another one. So nothing waits for the pauses of gRPC between two dials, and a member
// that has just started is reached at once.
type clientPool struct {
	keep bool // keep unused clients

	mu     sync.Mutex
	byKey  map[string]*pooledClient
	closed bool
}

// keptClientPool is the pool that the engine keeps: for the run, or for the task alone.
func keptClientPool(l engine.Look) *clientPool {
	thing, kept := l.Kept.Get("etcd clients", func() io.Closer { return &clientPool{} })
	all := thing.(*clientPool)
	all.mu.Lock()
	defer all.mu.Unlock()
	all.keep = kept
	return all
}

// pooledClient is an etcd client of one endpoint.
type pooledClient struct {
	created chan struct{} // closed when client, cancel and err are set
	client  *clientv3.Client
	cancel  context.CancelFunc
	err     error

	key        string
	users      int           // guarded by the lock of the pool
	dialFailed chan struct{} // closed if the first dial failed

	agreesOnLists atomic.Bool // a status on the present connection has shown that; see agreesOnLists

	mu          sync.Mutex
	dials       int
	connected   bool  // at least once
	lastFailure error // of the last dial; nil if it connected
}

// acquire returns a client that has to be released. It creates one with connect unless
// there is a working one other than not; reused reports whether there was. It waits for
// a client that another request is creating.
func (p *clientPool) acquire(ctx context.Context, key string, not *pooledClient, connect func(*pooledClient) error) (c *pooledClient, reused bool, err error) {
	for {
		p.mu.Lock()
		c = p.byKey[key]
		if c == nil || c == not || !c.isUsable() {
			break
		}
		c.users++
		p.mu.Unlock()
		select {
		case <-c.created:
		case <-ctx.Done():
			p.release(c)
			return nil, false, ctx.Err()
		}
		if c.err == nil {
			return c, c.isConnected(), nil
		}
		p.release(c) // try again: its creator may have had a shorter timeout
	}
	if c != nil && c.users == 0 { // otherwise its last user closes it
		c.close()
	}
	c = &pooledClient{created: make(chan struct{}), dialFailed: make(chan struct{}), key: key, users: 1}
	if p.byKey == nil {
		p.byKey = map[string]*pooledClient{}
	}
	p.byKey[key] = c
	p.mu.Unlock()
	c.err = connect(c)
	close(c.created)
	if c.err != nil {
		err = c.err
		p.release(c)
		return nil, false, err
	}
	return c, false, nil
}

// release returns a client, and closes it unless it is used or kept.
func (p *clientPool) release(c *pooledClient) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.users--
	if c.users > 0 || p.keep && !p.closed && p.byKey[c.key] == c && c.isConnected() {
		return
	}
	if p.byKey[c.key] == c {
		delete(p.byKey, c.key)
	}
	c.close()
}

// Close closes the unused clients. The others are closed when they are released.
func (p *clientPool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for key, c := range p.byKey {
		if c.users == 0 {
			delete(p.byKey, key)
			c.close()
		}
	}
	return nil
}

// close closes the etcd client. Its error only says that the context has ended.
func (c *pooledClient) close() {
	if c.client != nil {
		_ = c.client.Close()
		c.cancel()
	}
}

// isUsable reports whether the client is connected or may still connect.
func (c *pooledClient) isUsable() bool {
	select {
	case <-c.created:
	default:
		return true
	}
	if c.err != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.client.ActiveConnection().GetState()
	return state == connectivity.Ready || c.lastFailure == nil && (!c.connected || c.dials == 1 && state == connectivity.Connecting)
}

// isConnected reports whether the client has a working connection.
func (c *pooledClient) isConnected() bool {
	select {
	case <-c.created:
	default:
		return false
	}
	return c.err == nil && c.client.ActiveConnection().GetState() == connectivity.Ready
}

// recordDial records the result of a dial.
func (c *pooledClient) recordDial(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dials++
	c.agreesOnLists.Store(false)
	c.lastFailure, c.connected = err, c.connected || err == nil
	if c.dials == 1 && err != nil {
		close(c.dialFailed)
	}
}

// recordRefusal records that one side refused the other's certificate, so that nothing
// was sent on the connection.
func (c *pooledClient) recordRefusal(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastFailure = err
	if c.dials == 1 && c.connected {
		c.connected = false
		close(c.dialFailed)
	}
}

// ExplainError turns err into a DialError if the client never connected.
func (c *pooledClient) explainError(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil || c.connected:
		return err
	case c.lastFailure != nil:
		return &DialError{c.lastFailure}
	}
	return &DialError{err}
}
