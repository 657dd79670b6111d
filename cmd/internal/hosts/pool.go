// Package hosts is the pool of connections to the hosts of one inventory. It
// knows when a connection is opened and shared, when a host is taken over before it
// is changed, which ways lead to a member of the cluster, and what a refused host key
// means for the whole command. It must not know how a login is configured (New is given
// a function for that), and nothing of playbooks, flags or what is printed.
//
// Begin reading at Pool and its method Host; Dial is the way to a member.
package hosts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// Pool is the connections of one command. Each is opened when it is first needed
// and shared from then on. Its methods may be called by many goroutines.
type Pool struct {
	// Kept is what tasks keep open over these connections. Close closes it first.
	Kept engine.Kept
	// Lease is the right to change the cluster, held on these hosts. Every change
	// of a host and every write to a member asks it first.
	Lease *runs.Lease
	// OnKeyRefused is called once, when the host key of a host is refused before
	// AllowChanges. It must not call the pool. It is set before the first
	// connection, and may be nil.
	OnKeyRefused func()
	// KeysApart makes a refused host key concern its own host only. It is for commands
	// that change nothing and report each host for itself.
	KeysApart bool
	// AvoidsRefused is like KeysApart, but Dial does not reach the member of such a host by another route either:
	// another machine may have its address. It is for backups, and is set before the first connection.
	AvoidsRefused bool

	specs  []engine.HostSpec // of the inventory
	config func(engine.HostSpec) ssh.Config
	routes *etcd.Routes
	shared *ssh.Shared // what all SSH connections have in common

	life context.Context // ends with Close
	end  context.CancelFunc

	prohibiting sync.Map // has the names of the hosts that have prohibited a forwarding
	unanswered  sync.Map // has the addresses at which nothing listened when their own host dialled last

	mu             sync.Mutex
	connections    map[string]*connection // by host name
	relays         map[string]*relayStart // the latest, by host name
	sharedRelay    *relayStart            // nil before it is needed
	takenOver      []runs.Contact         // hosts taken over since the last call of Contacts
	reportedKeys   int                    // how many host keys Contacts has returned
	changesAllowed bool
	keyRefused     error
}

// connection is the one to a host. Whoever has the token may open the connection
// and take the host over, so that two tasks do not do it twice and tasks on other
// hosts do not wait.
type connection struct {
	token     chan struct{} // holds one
	host      conn.Host     // written with the token and with Pool.mu
	takenOver bool          // belongs to whoever has the token

	// These belong to Pool.mu.
	forPlan   conn.Host // see HostForPlan; nil before its first call
	loggedIn  bool      // login and privileges were accepted
	connected bool      // at least the host was reached
	attempt   *attempt  // to connect, while one is running

	// These belong to Pool.mu too, and are only set with AvoidsRefused.
	refusal error         // of the host key
	detours []*detourConn // the open connections to its member by other routes
}

// New returns the pool for the hosts of an inventory, and connects to none of them.
// config says how a host is reached by SSH. The caller closes the pool.
func New(specs []engine.HostSpec, config func(engine.HostSpec) ssh.Config) *Pool {
	p := &Pool{specs: specs, config: config, shared: &ssh.Shared{}, connections: map[string]*connection{}}
	p.relays = map[string]*relayStart{}
	p.life, p.end = context.WithCancel(context.Background())
	p.Lease = &runs.Lease{Host: p.leaser}
	p.routes = etcd.NewRoutes(&p.Kept, p.openForRoutes)
	p.routes.Set(engine.Cluster{}, specs)
	return p
}

// SetHosts is SetCluster without a cluster.
func (p *Pool) SetHosts(specs []engine.HostSpec) { p.SetCluster(engine.Cluster{}, specs) }

// SetCluster replaces the hosts by what is now known about them, and names the cluster whose members Dial reaches.
// Connections stay. It must not be called beside Dial.
func (p *Pool) SetCluster(c engine.Cluster, specs []engine.HostSpec) {
	p.routes.Set(c, specs)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.specs = specs
}

// Host returns the connection to spec and opens it if there is none yet. A failure
// is not remembered: the host may be back at the next attempt.
func (p *Pool) Host(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
	host, err := p.connect(ctx, spec)
	if err != nil {
		return nil, p.noteRefusedKey(err)
	}
	return leasedHost{etcdunit.WithRunners(withRelay(host, p.dialByRelay)), p.Lease.Check}, nil
}

// HostForPlan is Host for one plan, from the first observation of the hosts until it is complete: what is read
// twice is answered from memory. After AllowChanges, it is Host.
func (p *Pool) HostForPlan(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
	host, err := p.Host(ctx, spec)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changesAllowed {
		return host, nil
	}
	c := p.connections[spec.Name]
	if c.forPlan == nil {
		c.forPlan = conn.RememberHost(host)
	}
	return c.forPlan, nil
}

func (p *Pool) connect(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
	c, release, err := p.acquire(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer release()
	p.mu.Lock()
	loggedIn, changesAllowed := c.loggedIn, p.changesAllowed
	p.mu.Unlock()
	if s, ok := c.host.(*ssh.Host); ok && !loggedIn {
		if err := s.Connect(ctx); err != nil {
			p.avoidIfRefused(c, err)
			return nil, err
		}
	}
	p.mu.Lock()
	c.loggedIn = true
	p.mu.Unlock()
	if !changesAllowed || c.takenOver {
		return c.host, nil
	}
	// A call that began for the plan may arrive here late, before a run has the lease.
	held, err := p.Lease.Join(ctx, spec)
	if err != nil || !held {
		return c.host, err
	}
	if f, ok := c.host.(conn.Fencer); ok {
		epoch, err := f.Fence(ctx)
		if err != nil {
			return nil, err
		}
		c.takenOver = true
		p.mu.Lock()
		p.takenOver = append(p.takenOver, runs.Contact{Host: spec.Name, Epoch: epoch})
		p.mu.Unlock()
	}
	return c.host, nil
}

// maxEarlyTakeover is how long Prepare may try to take a host over.
const maxEarlyTakeover = 3 * time.Second

// Prepare starts to connect to spec, and to its systemd if units is set, and in a run
// to take the host over, so that a later call of Host need not wait. It returns at
// once. Errors are left to that later call; only a refused host key ends the command
// here too.
func (p *Pool) Prepare(ctx context.Context, spec engine.HostSpec, units bool) {
	if !isSSH(spec) {
		return
	}
	go func() {
		if units {
			p.OpenBus(ctx, spec)
		}
		p.mu.Lock()
		changesAllowed := p.changesAllowed
		p.mu.Unlock()
		if changesAllowed {
			// If a change is still running on the host, the task that needs the host
			// waits for its end.
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, maxEarlyTakeover)
			defer cancel()
		}
		_, _ = p.Host(ctx, spec)
	}()
}

// OpenBus starts to connect to the systemd of spec, beside the first shell there. It returns once the
// connection is configured. Errors are left to whoever needs a unit, as in Prepare.
func (p *Pool) OpenBus(ctx context.Context, spec engine.HostSpec) {
	c, release, err := p.acquire(ctx, spec)
	if err != nil {
		return
	}
	s, ok := c.host.(*ssh.Host)
	release()
	if ok {
		go func() { _ = p.noteRefusedKey(s.OpenBus(ctx)) }()
	}
}

// acquire returns the connection to spec for the caller alone until it calls release.
// The connection is opened, but need not have connected yet.
func (p *Pool) acquire(ctx context.Context, spec engine.HostSpec) (c *connection, release func(), err error) {
	p.mu.Lock()
	c = p.connections[spec.Name]
	if c == nil {
		c = &connection{token: make(chan struct{}, 1)}
		c.token <- struct{}{}
		p.connections[spec.Name] = c
	}
	keyRefused := p.keyRefused
	p.mu.Unlock()
	if keyRefused != nil {
		return nil, nil, keyRefused
	}
	select {
	case <-c.token:
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
	release = func() { c.token <- struct{}{} }
	if c.host == nil {
		host, err := p.open(ctx, spec)
		if err != nil {
			release()
			return nil, nil, err
		}
		p.mu.Lock()
		c.host = host
		p.mu.Unlock()
	}
	return c, release, nil
}

// openedConnection returns the connection to spec without waiting for whoever has
// acquired it: observing a member need not wait until a task's shell has started.
func (p *Pool) openedConnection(ctx context.Context, spec engine.HostSpec) (*connection, conn.Host, error) {
	p.mu.Lock()
	if c := p.connections[spec.Name]; c != nil && c.host != nil && p.keyRefused == nil {
		defer p.mu.Unlock()
		return c, c.host, nil
	}
	p.mu.Unlock()
	c, release, err := p.acquire(ctx, spec)
	if err != nil {
		return nil, nil, err
	}
	defer release()
	return c, c.host, nil
}

func (p *Pool) open(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
	switch spec.Connection.Kind {
	case "sandbox":
		return sandbox.Dial(ctx, spec.Connection.Dir, spec.Name)
	case "local":
		return local.Dial(spec.Name)
	case "ssh":
		c := p.config(spec)
		c.Shared = p.shared
		return ssh.Open(c)
	case "none":
		// It counts as a refused login, but must not read as one: none was tried.
		return nil, engine.Tag(errors.New(`the inventory says connection "none", so etcdplay does not log in there`), conn.ErrRefused)
	}
	return nil, fmt.Errorf("host %s: %w: there is no connection of the kind %q",
		spec.Name, conn.ErrUnsupported, spec.Connection.Kind)
}

// AllowChanges is called when a run begins. From then on Host takes each host over
// before it returns it, so that an earlier engine can no longer change the host.
func (p *Pool) AllowChanges() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changesAllowed = true
}

// Close closes all connections.
func (p *Pool) Close() {
	p.Kept.Close()
	p.end()
	p.mu.Lock()
	defer p.mu.Unlock()
	var all sync.WaitGroup
	for _, c := range p.connections {
		if closer, ok := c.host.(io.Closer); ok {
			// The tasks are done with the connection, so an error changes nothing.
			all.Go(func() { _ = closer.Close() })
		}
	}
	all.Wait()
}
