package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
)

// detourLimit is how long the other routes get if a member's host prohibits forwarding.
const detourLimit = 1500 * time.Millisecond

type dialer func(ctx context.Context, addr string) (net.Conn, error)

// listDetours returns the routes that avoid a host's sshd: through the other hosts in use, and from this machine.
func (p *Pool) listDetours(avoid engine.HostSpec) (detours []dialer) {
	if p.isStraight(avoid) {
		detours = append(detours, DialDirectly)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.specs {
		c := p.connections[s.Name]
		if c == nil || s.Name == avoid.Name || !isSSH(s) {
			continue
		}
		if c.loggedIn || c.connected || c.attempt != nil {
			detours = append(detours, p.dialerOfDetour(c.host, avoid))
		}
	}
	return detours
}

// dialerOfDetour uses the relay of another host only if the avoided host cannot run its own, as with a full disk. It
// needs p.mu.
func (p *Pool) dialerOfDetour(other conn.Host, avoid engine.HostSpec) dialer {
	s := p.relays[avoid.Name]
	if s != nil && s.isDone() && s.err != nil {
		return withRelay(other, p.dialByRelay).Dial
	}
	return other.Dial
}

// dialFirst tries all routes at once, and returns the first connection. If all fail, the error is a refused connection
// if there was one.
func dialFirst(ctx context.Context, addr string, routes []dialer) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	connected := make(chan net.Conn)
	failed := make(chan error, len(routes))
	for _, dial := range routes {
		go func() {
			c, err := dial(ctx, addr)
			if err != nil {
				failed <- err
				return
			}
			select {
			case connected <- c:
			case <-ctx.Done():
				c.Close()
				failed <- ctx.Err()
			}
		}()
	}
	cause := fmt.Errorf("%s: %w", addr, conn.ErrNoForwarding)
	for range routes {
		select {
		case c := <-connected:
			return c, nil
		case err := <-failed:
			isOfRoute := errors.Is(err, conn.ErrNoForwarding) || isHostLost(err)
			if !isOfRoute && !isPortRefused(cause) {
				cause = err
			}
		}
	}
	return nil, cause
}

// isPortRefused reports whether the member's port has refused the connection, and not the SSH port of its host.
func isPortRefused(err error) bool {
	return !isHostLost(err) && conn.IsPortRefused(err)
}

// dialOrRelay tries the detours, and also the relay once they have failed or are slow. If the relay has tried the address,
// its result counts. Otherwise err wraps conn.ErrNoForwarding, and detourErr is the result of the detours.
func dialOrRelay(ctx context.Context, addr string, detours []dialer, patience time.Duration, relay dialer) (c net.Conn, detourErr, err error) {
	limited, endDetours := context.WithTimeout(ctx, detourLimit)
	defer endDetours()
	headStart, endHeadStart := context.WithTimeout(ctx, patience)
	defer endHeadStart()
	var detourFailure, relayFailure error // they are read only after both routes have failed
	byDetours := func(context.Context, string) (c net.Conn, _ error) {
		c, detourFailure = dialFirst(limited, addr, detours)
		if detourFailure != nil {
			endHeadStart()
		}
		return c, detourFailure
	}
	byRelay := func(ctx context.Context, _ string) (c net.Conn, _ error) {
		<-headStart.Done()
		relayFailure = ctx.Err()
		if relayFailure == nil {
			c, relayFailure = relay(ctx, addr)
		}
		return c, relayFailure
	}
	if c, err := dialFirst(ctx, addr, []dialer{byDetours, byRelay}); err == nil {
		return c, nil, nil
	}
	return nil, detourFailure, relayFailure
}

// dialFromOthers connects without the sshd of avoid, after the sshd of other has prohibited the forwarding.
func (p *Pool) dialFromOthers(ctx context.Context, avoid engine.HostSpec, other conn.Host, addr string) (net.Conn, error) {
	c, detourErr, err := dialOrRelay(ctx, addr, p.listDetours(avoid), secondWayAfter, withRelay(other, p.dialByRelay).Dial)
	if errors.As(err, new(*noRelayError)) && isPortRefused(detourErr) {
		return nil, detourErr
	}
	return c, err
}

// noteIfProhibited records sshd's refusal at once. After a slow login, a request may give up before any other route has
// been tried. route.Reread then repeats the request.
func (p *Pool) noteIfProhibited(host, addr string, err error) {
	if !errors.Is(err, conn.ErrNoForwarding) {
		return
	}
	p.routes.NoteProhibited(addr, &conn.NoRouteError{Host: host, Address: addr})
	p.prohibiting.Store(host, true)
}

// dialAround connects to a member whose host prohibits forwarding.
func (p *Pool) dialAround(ctx context.Context, own engine.HostSpec, onlyThere bool, addr string) (net.Conn, error) {
	relay := func(ctx context.Context, addr string) (net.Conn, error) { return p.dialOwnRelay(ctx, own, addr) }
	if p.hasRelay(own.Name) {
		p.routes.NoteProhibited(addr, nil) // a time-out is now the member's
		c, err := relay(ctx, addr)
		if !errors.As(err, new(*noRelayError)) {
			return c, err
		}
	}
	p.routes.NoteProhibited(addr, &conn.NoRouteError{Host: own.Name, Address: addr})
	var detours []dialer
	if !onlyThere {
		detours = p.listDetours(own)
	}
	headStart := secondWayAfter
	if !onlyThere && p.sharesRelay() {
		relay = func(ctx context.Context, addr string) (net.Conn, error) {
			return p.dialSharedOrOwnRelay(ctx, own, addr)
		}
	}
	if p.hasSharedRelay() {
		headStart = 0
	}
	c, detourErr, err := dialOrRelay(ctx, addr, detours, headStart, relay)
	if !errors.As(err, new(*noRelayError)) {
		return c, err
	}
	c, judged := p.judgeWithoutRelay(ctx, own, addr, detours, detourErr)
	if errors.Is(judged, conn.ErrNoForwarding) {
		judged = fmt.Errorf("%w; %w", judged, err)
	}
	return c, judged
}

// judgeWithoutRelay decides what the error of the detours means. A refused connection does not prove that the member is
// down: it may listen only on loopback, or a firewall may reject the connection. So the host is asked too.
func (p *Pool) judgeWithoutRelay(ctx context.Context, own engine.HostSpec, addr string, detours []dialer, err error) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(addr) // sshd has been asked for this address
	limited, cancel := context.WithTimeout(ctx, detourLimit)
	defer cancel()
	isClosed := p.isPortClosed(ctx, own, port)
	if !isClosed && isPortRefused(err) { // the member may have started in between
		if c, err := dialFirst(limited, addr, detours); err == nil {
			return c, nil
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case isClosed && isPortRefused(err) && !listensOnlyOnLoopback(own):
		return nil, err
	}
	return nil, &conn.NoRouteError{Host: own.Name, Address: addr, IsClosed: isClosed}
}

// portCheckLimit and detourLimit together are below the time-out of a survey.
const portCheckLimit = time.Second

// closedScript prints "closed" if no socket listens (state 0A) on the port $1, which is in hex.
const closedScript = `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null |
awk -v port=":$1$" '$4 == "0A" && $2 ~ port { open = 1 } END { if (NR && !open) print "closed" }'`

// isPortClosed reports whether the host shows that nothing listens on a port. It is false if the host does not tell.
func (p *Pool) isPortClosed(ctx context.Context, own engine.HostSpec, port string) bool {
	ctx, cancel := context.WithTimeout(ctx, portCheckLimit)
	defer cancel()
	number, err := strconv.Atoi(port)
	if err != nil {
		return false
	}
	_, host, err := p.openedConnection(ctx, own)
	if err != nil {
		return false
	}
	said, err := host.Query(ctx, conn.Command{Argv: []string{"sh", "-c", closedScript, "sh", fmt.Sprintf("%04X", number)}})
	return err == nil && string(said.Stdout) == "closed\n"
}

// listensOnLoopback reports whether the host's member is set to serve clients on this port of the loopback address.
func listensOnLoopback(s engine.HostSpec, port string) bool {
	return slices.ContainsFunc(s.Member.ListenClientURLs, func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && u.Port() == port && world.IsOwnName(u.Hostname())
	})
}

// listensOnlyOnLoopback reports whether the host's member is set to serve no clients on other machines.
func listensOnlyOnLoopback(s engine.HostSpec) bool {
	names := lists.Map(s.Member.ListenClientURLs, locality.HostOf)
	return len(names) > 0 && lists.Count(names, world.IsLoopback) == len(names)
}
