package hosts

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// secondWayAfter is how long the way to a member through its own host may take before
// another host is tried as well, and directWayAfter how much longer before the member is
// dialled from this machine. That attempt has directLimit.
const (
	secondWayAfter = 400 * time.Millisecond
	directWayAfter = time.Second
	directLimit    = 2 * time.Second
)

// Dial connects to an address of the cluster. A member is reached through the SSH
// connection to its own host, also if it serves clients only on that host's loopback
// address. If that host is slow or unreachable, another connected host is tried as
// well: otherwise a broken sshd would look like a broken etcd. If there is none, or hosts
// are not reached by SSH, the address is dialled from this machine. The address of a
// container, and a loopback address, are dialled only through the member's host. If that
// host prohibits forwarding, the other routes are tried, and then a relay on that host. If none of them
// leads to the member, the error wraps conn.ErrNoForwarding.
func (p *Pool) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := p.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return leasedConn{c, p.Lease.Check}, nil
}

func (p *Pool) dial(ctx context.Context, addr string) (net.Conn, error) {
	way, err := p.routes.Find(addr)
	if err != nil {
		return nil, err
	}
	c, err := p.routes.Dial(ctx, way, func() (net.Conn, error) { return p.dialStated(ctx, way.Host, way.OnlyThere, addr) })
	return c, p.noteRefusedKey(err)
}

// dialStated connects to the address as it is written. own is nil if it belongs to no host.
func (p *Pool) dialStated(ctx context.Context, own *engine.HostSpec, onlyThere bool, addr string) (net.Conn, error) {
	switch {
	case own == nil:
		return p.dialUnowned(ctx, addr)
	case !isSSH(*own):
		return DialDirectly(ctx, addr)
	}
	dial := p.dialBothWays
	if onlyThere {
		dial = p.dialThroughOwner
	}
	c, err := dial(ctx, *own, addr)
	if errors.Is(err, conn.ErrNoForwarding) {
		c, err = p.dialAround(ctx, *own, onlyThere, addr)
	}
	if err == nil || isPortRefused(err) {
		p.routes.NoteProhibited(addr, nil)
	}
	return c, err
}

// dialUnowned connects through any connected host, or else from this machine. A loopback address gets here only as an
// endpoint that the operator has stated, which may be a tunnel on this machine.
func (p *Pool) dialUnowned(ctx context.Context, addr string) (net.Conn, error) {
	if other := p.connectedHost(""); other != nil {
		c, err := other.Dial(ctx, addr)
		isLoopback := locality.IsOwnURL("//" + addr)
		if errors.Is(err, conn.ErrNoForwarding) && !isLoopback {
			return p.dialFromOthers(ctx, engine.HostSpec{Name: other.Name()}, other, addr)
		}
		if err == nil || !isLoopback {
			return c, err
		}
	}
	return DialDirectly(ctx, addr)
}

// openForRoutes returns a host without waiting for the tasks that use it. One without a login is this machine: see
// ListConfined.
func (p *Pool) openForRoutes(ctx context.Context, spec engine.HostSpec) (conn.Reader, error) {
	if spec.Connection.Kind == "none" {
		spec = engine.HostSpec{Name: "localhost", Connection: engine.Connection{Kind: "local"}}
	}
	_, host, err := p.openedConnection(ctx, spec)
	if err != nil {
		return nil, err
	}
	return etcdunit.WithRunners(withRelay(host, p.dialAdmitted)), nil // routes dial only addresses of the member's process
}

// ListConfined returns the hosts whose members can be reached only from there. An inventory for any other machine needs a
// login to them.
func (p *Pool) ListConfined() []string { return p.routes.ListConfined() }

// dialBothWays connects through the member's own host, and if that is slow or fails
// also through another one, or directly. The first connection wins, the other one is
// closed. If both fail, the error is that of the own host.
func (p *Pool) dialBothWays(ctx context.Context, own engine.HostSpec, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	first, second := make(chan result, 1), make(chan result, 1)
	go func() {
		c, err := p.dialThroughOwner(ctx, own, addr)
		first <- result{c, p.noteRefusedKey(err)}
	}()
	var another dialer
	var wrongKey *ssh.HostKeyError
	for _, wait := range []time.Duration{secondWayAfter, directWayAfter} {
		select {
		case r := <-first:
			if r.err == nil || !isHostLost(r.err) || ctx.Err() != nil {
				return r.conn, r.err
			}
			if errors.As(r.err, &wrongKey) && p.AvoidsRefused {
				return nil, r.err
			}
			first <- r
		case <-time.After(wait):
		}
		if other := p.connectedHost(own.Name); other != nil {
			another = func(ctx context.Context, addr string) (net.Conn, error) {
				c, err := other.Dial(ctx, addr)
				if errors.Is(err, conn.ErrNoForwarding) {
					return p.dialFromOthers(ctx, own, other, addr)
				}
				return c, err
			}
			break
		}
	}
	if another == nil && wrongKey == nil && p.isStraight(own) {
		another = dialShortly
	}
	if another == nil {
		r := <-first
		return r.conn, r.err
	}
	go func() {
		c, err := another(ctx, addr)
		if err == nil {
			c, err = p.admitDetour(own.Name, c)
		}
		second <- result{c, err}
	}()
	closeLate := func(late chan result) {
		if r := <-late; r.conn != nil {
			r.conn.Close()
		}
	}
	select {
	case r := <-first:
		if r.err == nil {
			go closeLate(second)
			return r.conn, nil
		}
		if errors.Is(r.err, conn.ErrNoForwarding) { // the caller tries all other routes, within a limit
			go closeLate(second)
			return nil, r.err
		}
		if r := <-second; r.err == nil {
			return r.conn, nil
		}
		return nil, r.err
	case r := <-second:
		if r.err == nil {
			go closeLate(first)
			return r.conn, nil
		}
		r = <-first
		return r.conn, r.err
	}
}

// DialDirectly connects to an address from this machine.
func DialDirectly(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}

// dialShortly is DialDirectly with a limit: a firewall may drop what it gets.
func dialShortly(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, directLimit)
	defer cancel()
	return DialDirectly(ctx, addr)
}

// isStraight reports whether the host's addresses can be dialled from this machine: behind a jump
// host, they may belong to other machines here. Nothing is dialled after a refused host key.
func (p *Pool) isStraight(spec engine.HostSpec) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := p.connections[spec.Name]
	if c == nil || p.keyRefused != nil {
		return false
	}
	s, ok := c.host.(*ssh.Host)
	return ok && s.Straight()
}

func isSSH(s engine.HostSpec) bool { return s.Connection.Kind == "ssh" }

// dialThroughOwner connects to an address of the host as seen from the host itself. If
// nothing listens there, the same port of the host's loopback address is tried.
func (p *Pool) dialThroughOwner(ctx context.Context, own engine.HostSpec, addr string) (net.Conn, error) {
	c, host, err := p.openedConnection(ctx, own)
	if err != nil {
		return nil, err
	}
	if to, err := p.ensureConnected(ctx, c, addr); to != nil || err != nil {
		return to, err
	}
	_, port, splitErr := net.SplitHostPort(addr)
	loopback := sync.OnceValues(func() (net.Conn, error) { return host.Dial(ctx, net.JoinHostPort("127.0.0.1", port)) })
	_, early := p.unanswered.LoadAndDelete(addr)
	if early { // in the same round trip
		go loopback()
	}
	to, err := host.Dial(ctx, addr)
	p.noteIfProhibited(own.Name, addr, err)
	if early && (err == nil || ctx.Err() != nil || isHostLost(err)) {
		go func() {
			if unused, err := loopback(); err == nil {
				unused.Close()
			}
		}()
	}
	switch {
	case err == nil || ctx.Err() != nil:
		return to, err
	case isHostLost(err):
		p.mu.Lock()
		c.connected = false
		p.mu.Unlock()
		return nil, err
	}
	if splitErr != nil {
		return nil, err
	}
	p.unanswered.Store(addr, true)
	to, loopErr := loopback()
	if loopErr == nil {
		return to, nil
	}
	if errors.Is(err, conn.ErrNoForwarding) && listensOnLoopback(own, port) { // PermitOpen may allow only this address
		return nil, loopErr
	}
	return nil, err // of the address that was asked for
}

// isHostLost reports whether err says that the host itself was not reached.
func isHostLost(err error) bool {
	return errors.Is(err, conn.ErrUnreachable) || errors.Is(err, conn.ErrRefused)
}

// attempt is one attempt to connect to a host.
type attempt struct {
	done chan struct{} // closed at its end
	conn net.Conn      // to the address that it has dialled; nil if that has failed
	err  error
}

// discard closes the connection of the attempt, at its end.
func (a *attempt) discard() {
	if <-a.done; a.conn != nil {
		a.conn.Close()
	}
}

// ensureConnected returns no error once the host is connected. The caller that begins the attempt
// also gets its connection to addr, if there is one. There is one attempt at a
// time, and it goes on when its callers give up: an observation of the cluster may be shorter
// than a slow login, which it must not break off, and it must not queue behind a dead
// host.
func (p *Pool) ensureConnected(ctx context.Context, c *connection, addr string) (net.Conn, error) {
	p.mu.Lock()
	if c.loggedIn || c.connected {
		p.mu.Unlock()
		return nil, nil
	}
	a, begins := c.attempt, c.attempt == nil
	if begins {
		a = &attempt{done: make(chan struct{})}
		c.attempt = a
		go p.attemptConnecting(c, a, addr)
	}
	p.mu.Unlock()
	select {
	case <-a.done:
		if begins {
			return a.conn, a.err
		}
		return nil, a.err
	case <-ctx.Done():
		if begins {
			go a.discard()
		}
		return nil, ctx.Err()
	}
}

// attemptConnecting connects to the host by dialling addr through it. Whether something
// listens at addr does not matter.
func (p *Pool) attemptConnecting(c *connection, a *attempt, addr string) {
	to, err := c.host.Dial(context.Background(), addr)
	p.noteIfProhibited(c.host.Name(), addr, err)
	if err == nil {
		a.conn = to
	}
	p.avoidIfRefused(c, err)
	p.mu.Lock()
	defer p.mu.Unlock()
	if isHostLost(err) {
		a.err = err
	} else {
		c.connected = true
	}
	c.attempt = nil
	close(a.done)
}

// connectedHost returns a host with an SSH connection, but not the one of the name
// except; nil if there is none.
func (p *Pool) connectedHost(except string) conn.Host {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.specs {
		if c := p.connections[s.Name]; c != nil && s.Name != except && isSSH(s) && (c.loggedIn || c.connected) {
			return c.host
		}
	}
	return nil
}
