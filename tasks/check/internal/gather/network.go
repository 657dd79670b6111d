package gather

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// Each member is asked through its own host, which shows nothing of the network. This file tries connections
// between hosts.

const (
	dialTimeout = time.Second
	// reachTimeout is the least time for a connection between two hosts. A firewall that drops it delays a check by that.
	reachTimeout = 400 * time.Millisecond
)

// network connects hosts with each other while the members are asked.
type network struct {
	look    engine.Look
	specs   []engine.HostSpec
	began   time.Time
	arrived []chan struct{} // closed when the reader and the findings of a host are set, or stay nil
	readers []conn.Reader
	seen    []*inspect.Host
}

func newNetwork(l engine.Look, specs []engine.HostSpec) *network {
	return &network{
		look: l, specs: specs, began: time.Now(), readers: make([]conn.Reader, len(specs)), seen: make([]*inspect.Host, len(specs)),
		arrived: lists.Map(specs, func(engine.HostSpec) chan struct{} { return make(chan struct{}) }),
	}
}

func (n *network) arrive(i int, r conn.Reader, seen *inspect.Host) {
	n.readers[i], n.seen[i] = r, seen
	close(n.arrived[i])
}

// try connects from the next host to those URLs of a running etcd at which it has no connection of another machine.
func (n *network) try(ctx context.Context, i int) (found facts.Reach) {
	p, next := n.seen[i].Process, (i+1)%len(n.specs)
	if p == nil || next == i {
		return found
	}
	if p.Stalled {
		if listening, unreached := dialMembers(ctx, n.readers[i], n.seen[i].Unit.Name, n.specs, dialTimeout); listening != "" { // sshd may forbid all connections
			found.CutOff = unreached
		}
	}
	_, urls := n.seen[i].Now.AdvertisedURLs()
	if urls == nil {
		urls = n.specs[i].Member.ClientURLs
	}
	if len(p.Listeners) > 0 { // else the login does not see the connections of peers
		urls = slices.Concat(urls, n.specs[i].Member.PeerURLs)
	}
	found.Reached = lists.Filter(urls, func(u string) bool { return hasVisitor(p, u) })
	urls = lists.Filter(urls, func(u string) bool { return facts.IsRemote(u) && !hasVisitor(p, u) })
	if len(urls) == 0 {
		return found
	}
	<-n.arrived[next]
	if n.readers[next] == nil {
		return found
	}
	from, l, timeout := n.readers[next], n.look, max(reachTimeout, time.Since(n.began))
	l.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return from.Dial(route.WithoutRelay(ctx), address)
	}
	accepts := lists.MapParallel(urls, func(u string) bool { return examine.Accepts(ctx, l, u) })
	mayDial := sync.OnceValue(func() bool { // at its own URLs
		own := n.specs[next].Member
		return slices.ContainsFunc(slices.Concat(own.PeerURLs, own.ClientURLs), func(u string) bool { return examine.Accepts(ctx, l, u) })
	})
	for k, u := range urls {
		if accepts[k] {
			found.Reached = append(found.Reached, u)
		} else if mayDial() {
			found.Unreached = append(found.Unreached, u)
			found.From = from.Name()
		}
	}
	return found
}

// hasVisitor reports whether etcd has a connection from another address at a URL.
func hasVisitor(p *proc.Process, url string) bool {
	return slices.ContainsFunc(p.Accepted, func(c proc.Connection) bool {
		return c.From != c.At.Addr() && inspect.Covers([]netip.AddrPort{c.At}, url)
	})
}

// dialMembers connects from a host to its own URLs, and to the peer URLs of the other hosts. It returns an own
// address that accepts connections, and the other hosts that accept none.
func dialMembers(ctx context.Context, r conn.Reader, unit string, hosts []engine.HostSpec, timeout time.Duration) (listening string, unreached []string) {
	type result struct {
		address   string
		isUntried bool
	}
	results := lists.MapParallel(hosts, func(h engine.HostSpec) (found result) {
		urls := h.Member.PeerURLs
		if h.Name == r.Name() {
			urls = inspect.URLsOnHost(unit, slices.Concat(urls, listDirectClientURLs(h, hosts)))
		}
		dial := func(ctx context.Context, address string) (net.Conn, error) {
			c, err := r.Dial(ctx, address)
			found.isUntried = errors.Is(err, conn.ErrNoForwarding)
			return c, err
		}
		for _, u := range urls {
			var isSilent bool
			found.address, isSilent, _ = inspect.FindListener(ctx, dial, []string{u}, timeout) // only a plan gets an error
			if found.address != "" || isSilent {
				break
			}
		}
		return found
	})
	for i, h := range hosts {
		if h.Name == r.Name() {
			listening = results[i].address
		} else if results[i].address == "" && !results[i].isUntried {
			unreached = append(unreached, h.Name)
		}
	}
	return listening, unreached
}

// listDirectClientURLs leaves out the client URLs of a host that may be those of a load balancer: a URL that another member
// advertises too, and a DNS name that the host is not known by. The diagnosis compares IP addresses with those of the host.
func listDirectClientURLs(h engine.HostSpec, hosts []engine.HostSpec) []string {
	ownNames := append(lists.Map(h.Member.PeerURLs, locality.HostOf), h.Name, h.Address)
	return lists.Filter(h.Member.ClientURLs, func(u string) bool {
		isShared := lists.Count(hosts, func(other engine.HostSpec) bool { return slices.Contains(other.Member.ClientURLs, u) }) > 1
		mayBeOwn := facts.AddressOf(u).IsValid() || slices.Contains(ownNames, locality.HostOf(u))
		return locality.IsOwnURL(u) || (mayBeOwn && !isShared)
	})
}

// mayDial reports whether a connection from a host to one of its own URLs gets as far as that port.
func mayDial(ctx context.Context, r conn.Reader, own []string) (may bool) {
	_, _, _ = inspect.FindListener(ctx, func(ctx context.Context, address string) (net.Conn, error) { // only the errors of dials matter
		c, err := r.Dial(ctx, address)
		may = may || err == nil || conn.IsPortRefused(err)
		return c, err
	}, own, dialTimeout)
	return may
}

// findDetours returns an engine.Look that asks members where their etcd listens, if they have not answered and it does not
// listen at their client URLs. Such a member votes, and is not down. ok is false if there is none.
func findDetours(l engine.Look, c world.Cluster, hosts []*hostReader) (_ engine.Look, ok bool) {
	type detour struct{ host, address string }
	detours := map[string]detour{}
	for _, h := range hosts {
		listeners := h.listClientListeners()
		if len(listeners) == 0 || !isSilent(c, h.Name) {
			continue
		}
		_, urls := h.seen.Now.AdvertisedURLs()
		for _, text := range urls {
			u, err := url.Parse(text)
			if err == nil && facts.IsRemote(text) && !inspect.Covers(listeners, text) {
				detours[u.Host] = detour{h.Name, listeners[0].String()}
				h.AskedElsewhere = true
			}
		}
	}
	dial := l.Dial
	l = l.Apart(nil)
	l.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if to, ok := detours[address]; ok {
			return l.DialFrom(ctx, to.host, to.address)
		}
		return dial(ctx, address)
	}
	return l, len(detours) > 0 && l.DialFrom != nil
}

// isSilent reports whether the host may have a member that has given no answer at all.
func isSilent(c world.Cluster, host string) bool {
	m := c.OnHost(host)
	if m == nil {
		return !c.Known
	}
	return m.Version == "" && !m.Refused
}

// listClientListeners returns where the host itself reaches its etcd; nil if that is not known.
func (h *hostReader) listClientListeners() []netip.AddrPort {
	p := h.Process
	if p == nil || (p.Contained && !h.Supervisor().HasHostNetwork) {
		return nil
	}
	listeners := inspect.ParseListeners(etcdflags.Effective(h.seen.Now.Value, "listen-client-urls"))
	isOpen := len(listeners) > 0 && (slices.Contains(p.Listeners, listeners[0]) || listeners[0].Addr().IsUnspecified())
	if !isOpen {
		return nil
	}
	return listeners
}
