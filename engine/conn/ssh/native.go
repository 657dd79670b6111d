package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// These end the errors about logins that the system's ssh may be able to make.
const (
	useOpenSSH  = `write transport = "openssh" in the connection (without an inventory, pass --transport openssh)`
	otherLogins = "if the host needs a second factor, open a ControlMaster with ssh, and " + useOpenSSH
)

// native is the transport that uses golang.org/x/crypto/ssh.
type native struct {
	config   Config
	hops     []hop
	attempts *attempts

	connectToken chan struct{} // holds one token: the right to connect
	mu           sync.Mutex
	current      *chain // nil if there is no connection
	closed       bool
}

// monitoredConn records when it last received something.
type monitoredConn struct {
	net.Conn
	opened   time.Time
	lastRead atomic.Int64 // nanoseconds after opened
	greeted  atomic.Bool  // sshd has named its version, which is read byte by byte
	head     []byte       // what was read until then
}

func (l *monitoredConn) Read(p []byte) (int, error) {
	n, err := l.Conn.Read(p)
	if !l.greeted.Load() {
		l.head = append(l.head, p[:n]...)
		l.greeted.Store(bytes.Contains(l.head, []byte("SSH-")))
	}
	if n > 0 {
		l.lastRead.Store(int64(time.Since(l.opened)))
	}
	return n, err
}

// sinceLastRead returns for how long nothing was received.
func (l *monitoredConn) sinceLastRead() time.Duration {
	return time.Since(l.opened) - time.Duration(l.lastRead.Load())
}

// chain is a connection to the host and the connections to the jump hosts that it
// runs through.
type chain struct {
	clients  []*ssh.Client  // the last one is to the host
	hostConn *monitoredConn // the connection that the last client uses
	ended    chan struct{}  // closed when the connection to the host has ended
}

func (c *chain) client() *ssh.Client { return c.clients[len(c.clients)-1] }

func newNative(c Config, hops []hop) *native {
	n := &native{config: c, hops: hops, attempts: newAttempts(c.Shared, hops), connectToken: make(chan struct{}, 1)}
	n.connectToken <- struct{}{}
	return n
}

// ensureConnected returns the current connection, or makes one.
func (n *native) ensureConnected(ctx context.Context) (*chain, error) {
	select {
	case <-n.connectToken:
		defer func() { n.connectToken <- struct{}{} }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	n.mu.Lock()
	now, closed := n.current, n.closed
	n.mu.Unlock()
	if closed {
		return nil, net.ErrClosed
	}
	if now != nil {
		return now, nil
	}
	var clients []*ssh.Client
	var hostConn *monitoredConn
	err := n.attempts.make(ctx, func() (err error) {
		clients, hostConn, err = n.connectHops(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		closeClients(clients)
		return nil, net.ErrClosed
	}
	c := &chain{clients: clients, hostConn: hostConn, ended: make(chan struct{})}
	n.current = c
	go func() {
		_ = c.client().Wait() // the operations that used it return the error
		close(c.ended)
		n.dropChain(c)
	}()
	go n.keepAlive(c)
	return c, nil
}

// dropChain closes a connection that has ended, with its jump hosts, so that the next
// operation makes a new one.
func (n *native) dropChain(c *chain) {
	closeClients(c.clients)
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.current == c {
		n.current = nil
	}
}

func closeClients(clients []*ssh.Client) {
	for _, c := range slices.Backward(clients) {
		c.Close() // it may be closed already
	}
}

// keepAlive closes the connection when nothing was received from the host for
// three intervals. A slow connection stays open: the answer to a keepalive may have
// to wait behind an upload, but the host confirms what it receives.
func (n *native) keepAlive(c *chain) {
	tick := time.NewTicker(n.config.Keepalive)
	defer tick.Stop()
	pending := make(chan struct{}, 1) // holds a token while a request has no answer
	for {
		select {
		case <-c.ended:
			return
		case <-tick.C:
		}
		switch silence := c.hostConn.sinceLastRead(); {
		case silence > 3*n.config.Keepalive:
			c.client().Close()
			return
		case silence < n.config.Keepalive:
			continue
		}
		select {
		case pending <- struct{}{}:
			go func() {
				// Any answer will do, also that the host does not know the request.
				_, _, _ = c.client().SendRequest("keepalive@openssh.com", true, nil)
				<-pending
			}()
		default:
		}
	}
}

// connectHops connects to the jump hosts, one through the other, and to the host.
func (n *native) connectHops(ctx context.Context) (clients []*ssh.Client, hostConn *monitoredConn, err error) {
	defer func() {
		if err != nil {
			closeClients(clients)
		}
		if len(clients) < len(n.hops)-1 {
			err = jumpError{err}
		}
	}()
	for _, h := range n.hops {
		c, err := n.dialHop(ctx, clients, h)
		if err != nil {
			return clients, nil, err
		}
		hostConn = &monitoredConn{Conn: c, opened: time.Now()}
		client, err := n.handshake(ctx, hostConn, h)
		if err != nil {
			c.Close()
			return clients, nil, err
		}
		clients = append(clients, client)
	}
	return clients, hostConn, nil
}

// dialHop makes the TCP connection to h, through the last of the clients if there is
// one.
func (n *native) dialHop(ctx context.Context, before []*ssh.Client, h hop) (net.Conn, error) {
	limited, cancel := context.WithTimeout(ctx, n.config.ConnectTimeout)
	defer cancel()
	var c net.Conn
	var err error
	switch {
	case len(before) == 0 && h.proxyCommand != "":
		c, err = startProxyCommand(h.proxyCommand, h.addr())
	case len(before) == 0:
		c, err = new(net.Dialer).DialContext(limited, "tcp", h.addr())
		if err == nil {
			n.config.Shared.peers.Store(h.addr(), c.RemoteAddr().String())
		}
	default:
		c, err = before[len(before)-1].DialContext(limited, "tcp", h.addr())
	}
	switch {
	case err == nil:
		return withQuickAck(c), nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case limited.Err() != nil:
		return nil, fmt.Errorf("%w: connecting to %s timed out after %s", conn.ErrUnreachable, h.addr(), n.config.ConnectTimeout)
	}
	return nil, fmt.Errorf("%w: %w", conn.ErrUnreachable, err)
}

// handshake checks the host key of h and logs in.
func (n *native) handshake(ctx context.Context, c *monitoredConn, h hop) (*ssh.Client, error) {
	checker := &hostKeyChecker{config: &n.config, hop: h}
	algorithms := checker.requestedAlgorithms()
	keys, err := n.config.loginKeys(ctx, h)
	if err != nil {
		return nil, fmt.Errorf("%w: %w; %s", conn.ErrRefused, err, otherLogins)
	}
	defer keys.close()

	stop := context.AfterFunc(ctx, func() { c.Close() })
	defer stop()
	slow := time.AfterFunc(n.config.ConnectTimeout, func() { c.Close() })
	defer slow.Stop()
	var keyErr error
	keyAccepted := false
	cc, channels, requests, err := ssh.NewClientConn(c, h.addr(), &ssh.ClientConfig{
		MACs:              []string{"hmac-sha2-256-etm@openssh.com", "hmac-sha2-512-etm@openssh.com", "hmac-sha2-256", "hmac-sha2-512"},
		User:              h.user,
		Auth:              []ssh.AuthMethod{ssh.PublicKeys(keys.signers...)},
		HostKeyAlgorithms: algorithms,
		ClientVersion:     "SSH-2.0-etcdplay",
		HostKeyCallback: func(addr string, _ net.Addr, key ssh.PublicKey) error {
			if keyErr = checker.checkAndPin(addr, key); keyErr == nil {
				keyAccepted = true
				// The login is next, for which a person may have to type a passphrase.
				slow.Reset(n.loginTimeout())
			}
			return keyErr
		},
		BannerCallback: ssh.BannerCallback(func(string) error { return nil }),
	})
	if err == nil {
		return ssh.NewClient(cc, channels, requests), nil
	}
	if !c.greeted.Load() && h.proxyCommand == "" && ctx.Err() == nil && slow.Stop() {
		return nil, fmt.Errorf("%w: %s closed the connection at once; %w", conn.ErrUnreachable, h.addr(), errDropped)
	}
	return nil, handshakeError(ctx, h, err, keyErr, keyAccepted, keys)
}

func (n *native) loginTimeout() time.Duration {
	if n.config.AskPassphrase != nil {
		return n.config.ConnectTimeout + 2*time.Minute
	}
	return n.config.ConnectTimeout
}

// handshakeError says whether a failed handshake means that h is unreachable or that
// a key or the login was refused.
func handshakeError(ctx context.Context, h hop, err, keyErr error, keyAccepted bool, keys *loginKeys) error {
	var negotiation *ssh.AlgorithmNegotiationError
	var network net.Error
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case keyErr != nil:
		return keyErr
	case errors.As(err, &negotiation) && negotiation.What != "host key":
		return fmt.Errorf(`%w: the built-in SSH client has no algorithm for the %s that %s offers (%s); %s`,
			conn.ErrRefused, negotiation.What, h.addr(), strings.Join(negotiation.RequestedAlgorithms, ", "), useOpenSSH)
	case errors.As(err, &negotiation):
		return fmt.Errorf("%w: %s has no host key of a type that known_hosts lists for it, or supports only weak algorithms: %s",
			conn.ErrRefused, h.addr(), strings.TrimPrefix(err.Error(), "ssh: handshake failed: ssh: "))
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), errors.Is(err, io.ErrUnexpectedEOF), errors.As(err, &network):
		return fmt.Errorf("%w: %s closed the connection or timed out: %w", conn.ErrUnreachable, h.addr(), err)
	case keyAccepted:
		return fmt.Errorf("%w: %s refused the login of user %s: %w%s; %s", conn.ErrRefused, h.addr(), h.user, err, keys.whyUnusable(), otherLogins)
	}
	return fmt.Errorf("%w: %s: %w", conn.ErrUnreachable, h.addr(), err)
}

func (n *native) startCommand(ctx context.Context, line string) (*remoteProcess, error) {
	for attempt := 0; ; attempt++ {
		c, err := n.ensureConnected(ctx)
		if err != nil {
			return nil, err
		}
		s, err := startSession(ctx, c, line)
		var refused *ssh.OpenChannelError
		switch {
		case err == nil:
			return s, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.As(err, &refused):
			return nil, errNoSession
		}
		n.dropChain(c) // an idle connection may have ended unnoticed
		if attempt > 0 {
			return nil, &connectionLostError{err}
		}
	}
}

func startSession(ctx context.Context, c *chain, line string) (*remoteProcess, error) {
	begun := time.Now()
	session, err := callWhileConnected(ctx, c.ended, c.client().NewSession)
	if err != nil {
		return nil, err
	}
	opened := time.Now()
	in, _ := session.StdinPipe() // these fail only if called twice
	out, _ := session.StdoutPipe()
	stderr, _ := session.StderrPipe()
	if _, err := callWhileConnected(ctx, c.ended, func() (*ssh.Session, error) { return session, session.Start(line) }); err != nil {
		session.Close()
		return nil, err
	}
	return &remoteProcess{stdin: in, stdout: out, stderr: stderr, close: session.Close, trip: min(opened.Sub(begun), time.Since(opened))}, nil
}

// callWhileConnected calls f, and stops waiting for it when ctx or the connection has
// ended: a request that is sent just then is never answered. What f still opens after
// that is closed, since a host allows only a few sessions.
func callWhileConnected[T io.Closer](ctx context.Context, ended <-chan struct{}, f func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	ch := make(chan result, 1)
	go func() {
		v, err := f()
		ch <- result{v, err}
	}()
	var why error
	select {
	case r := <-ch:
		return r.value, r.err
	case <-ended:
		why = io.ErrUnexpectedEOF
	case <-ctx.Done():
		why = ctx.Err()
	}
	go func() {
		if r := <-ch; r.err == nil {
			r.value.Close() // an error means that it is closed already
		}
	}()
	var zero T
	return zero, why
}

func (n *native) dial(ctx context.Context, addr string) (net.Conn, error) {
	for attempt := 0; ; attempt++ {
		c, err := n.ensureConnected(ctx)
		if err != nil {
			return nil, err
		}
		to, err := callWhileConnected(ctx, c.ended, func() (net.Conn, error) { return c.client().DialContext(ctx, "tcp", addr) })
		var refused *ssh.OpenChannelError
		switch {
		case err == nil:
			return newDeadlineConn(to), nil
		case errors.As(err, &refused) && refused.Reason == ssh.Prohibited:
			return nil, fmt.Errorf("%s: %w: %w", addr, conn.ErrNoForwarding, err)
		case errors.As(err, &refused) && refused.Reason == ssh.ConnectionFailed:
			return nil, fmt.Errorf("%s: %w", addr, connectError(refused))
		case errors.As(err, &refused), ctx.Err() != nil:
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
		n.dropChain(c) // an idle connection may have ended unnoticed
		if attempt > 0 {
			return nil, fmt.Errorf("%w: %s: %w", conn.ErrUnreachable, addr, err)
		}
	}
}

func (n *native) close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	if n.current != nil {
		closeClients(n.current.clients)
		n.current = nil
	}
	return nil
}
