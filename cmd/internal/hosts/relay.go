package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/ssh"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

const (
	// relayStartLimit includes sending the binary over a slow link.
	relayStartLimit = 5 * time.Minute
	// relayAgainAfter is how long a host that cannot run the relay is not sent the binary again.
	relayAgainAfter = 5 * time.Minute
)

// relayStart is one start of the relay on a host. It goes on when its callers give up, since the next caller needs it too.
type relayStart struct {
	done    chan struct{} // closed when the other fields are set
	relay   *ssh.Relay
	err     error
	expires time.Time // of err

	noted sync.Once // when a dial first depends on this start, readings are told to wait for it
}

func (s *relayStart) isDone() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// hasSucceeded is false for a nil start.
func (s *relayStart) hasSucceeded() bool { return s != nil && s.isDone() && s.err == nil }

// lateRelayError says that the start of a relay has taken some of the time that a dial lacked. It says nothing about
// the address.
type lateRelayError struct {
	host  string
	start *relayStart
}

func (e *lateRelayError) Error() string {
	return "the sshd of " + e.host + " prohibits forwarding, and etcdplay's relay has not started in time"
}

func (e *lateRelayError) Unwrap() error { return conn.ErrNoForwarding }

// AwaitRelay reports whether the start has ended before ctx. Tasks call it, and then dial again.
func (e *lateRelayError) AwaitRelay(ctx context.Context) bool {
	select {
	case <-e.start.done:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// noRelayError says why a host without forwarding does not relay a connection either.
type noRelayError struct{ why string }

func (e *noRelayError) Error() string { return e.why }
func (e *noRelayError) Unwrap() error { return conn.ErrNoForwarding }

var errNotEtcd = &noRelayError{"etcdplay relays only connections to the cluster's etcd"}

// hasRelay reports whether a relay has been started on the host, and is not known to have ended.
func (p *Pool) hasRelay(host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.relays[host].hasSucceeded()
}

// startRelay returns the current start of the host's relay, or begins one. ended is one whose relay has ended, or nil.
func (p *Pool) startRelay(host *ssh.Host, ended *relayStart) *relayStart {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.relays[host.Name()]; s != nil && s != ended {
		isExpired := s.isDone() && s.err != nil && time.Now().After(s.expires)
		if !isExpired {
			return s
		}
	}
	s := &relayStart{done: make(chan struct{})}
	p.relays[host.Name()] = s
	go s.run(p.life, host)
	return s
}

// run starts a relay that ends with life.
func (s *relayStart) run(life context.Context, host *ssh.Host) {
	defer close(s.done)
	ctx, cancel := context.WithTimeout(life, relayStartLimit)
	defer cancel()
	var argv []string
	argv, s.err = onhost.RelayCommand(ctx, host)
	if s.err == nil {
		s.relay, s.err = host.StartRelay(ctx, argv)
	}
	switch {
	case s.err == nil:
		context.AfterFunc(life, func() { s.relay.Close() })
	case !errors.Is(s.err, conn.ErrUnreachable): // else the host may be back in a moment
		s.expires = time.Now().Add(relayAgainAfter)
	}
}

// dialByRelay connects to an address of the cluster's etcd through the relay on a host. An error that wraps
// conn.ErrNoForwarding means that the address was not tried.
func (p *Pool) dialByRelay(ctx context.Context, host *ssh.Host, addr string) (net.Conn, error) {
	if !p.routes.MayRelay(ctx, etcdunit.WithRunners(host), addr) {
		return nil, errNotEtcd
	}
	return p.dialAdmitted(ctx, host, addr)
}

// dialAdmitted is dialByRelay after the check of the address. It replaces a relay that has ended, as at a reboot.
func (p *Pool) dialAdmitted(ctx context.Context, host *ssh.Host, addr string) (net.Conn, error) {
	var ended *relayStart
	for {
		s := p.startRelay(host, ended)
		s.noted.Do(func() { p.routes.NoteRelayStart(s.done) })
		late := &lateRelayError{host.Name(), s}
		mustWait := !s.isDone()
		if mustWait && !late.AwaitRelay(ctx) {
			return nil, late
		}
		if s.err != nil {
			return nil, &noRelayError{"etcdplay cannot start its relay on that host: " + s.err.Error()}
		}
		c, err := s.relay.Dial(ctx, addr)
		if err != nil && mustWait && ctx.Err() != nil {
			return nil, late
		}
		if !errors.Is(err, conn.ErrNoForwarding) || ended != nil {
			return c, err
		}
		ended = s
	}
}

// openProhibiting returns a host that has prohibited a forwarding, which only an sshd does.
func (p *Pool) openProhibiting(ctx context.Context, spec engine.HostSpec) (*ssh.Host, error) {
	_, opened, err := p.openedConnection(ctx, spec)
	if err != nil {
		return nil, err
	}
	return opened.(*ssh.Host), nil
}

// dialOwnRelay is dialThroughOwner by the host's relay.
func (p *Pool) dialOwnRelay(ctx context.Context, own engine.HostSpec, addr string) (net.Conn, error) {
	host, err := p.openProhibiting(ctx, own)
	if err != nil {
		return nil, err
	}
	c, err := p.dialByRelay(ctx, host, addr)
	if err == nil || ctx.Err() != nil || errors.Is(err, conn.ErrNoForwarding) {
		return c, err
	}
	_, port, _ := net.SplitHostPort(addr) // it has been dialled
	if c, err := p.dialByRelay(ctx, host, net.JoinHostPort("127.0.0.1", port)); err == nil {
		return c, nil
	}
	return nil, err
}

// relayingHost is a host that dials by its relay if its sshd prohibits forwarding.
type relayingHost struct {
	*ssh.Host
	relay func(context.Context, *ssh.Host, string) (net.Conn, error)
}

// withRelay returns a host that is not reached by SSH as it is.
func withRelay(host conn.Host, relay func(context.Context, *ssh.Host, string) (net.Conn, error)) conn.Host {
	if s, ok := host.(*ssh.Host); ok {
		return relayingHost{s, relay}
	}
	return host
}

func (h relayingHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, refusal := h.Host.Dial(ctx, addr)
	if !errors.Is(refusal, conn.ErrNoForwarding) {
		return c, refusal
	}
	c, err := h.relay(ctx, h.Host, addr)
	if errors.As(err, new(*noRelayError)) {
		err = fmt.Errorf("%w; %w", refusal, err)
	}
	return c, err
}
