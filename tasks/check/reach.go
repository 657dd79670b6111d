package check

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/proc"
)

// Each member is asked through its own host, which shows nothing of the network. This file tries the ways
// between hosts.

// reach is what connections between a host and the others have shown.
type reach struct {
	// cutOff are the hosts at whose peer URLs it gets no connection. If packets are dropped, etcd reports a peer
	// as connected for about three more minutes. They are tried only if a connection of the host is stalled.
	cutOff []string

	reached   []string // its URLs at which another machine has a connection
	unreached []string // those at which the host from gets none
	from      string
	detour    bool // its member was asked at another address than it advertises
}

const (
	dialTimeout = time.Second
	// reachTimeout is the least time for a connection between two hosts. A firewall that drops it delays a check by that.
	reachTimeout = 400 * time.Millisecond
)

// ways connects hosts with each other while the members are asked.
type ways struct {
	look    engine.Look
	specs   []engine.HostSpec
	began   time.Time
	arrived []chan struct{} // closed when the reader and the findings of a host are set, or stay nil
	readers []conn.Reader
	seen    []*inspect.Host
}

func newWays(l engine.Look, specs []engine.HostSpec) *ways {
	return &ways{
		look: l, specs: specs, began: time.Now(), readers: make([]conn.Reader, len(specs)), seen: make([]*inspect.Host, len(specs)),
		arrived: lists.Map(specs, func(engine.HostSpec) chan struct{} { return make(chan struct{}) }),
	}
}

func (w *ways) arrive(i int, r conn.Reader, seen *inspect.Host) {
	w.readers[i], w.seen[i] = r, seen
	close(w.arrived[i])
}

// try connects from the next host to those URLs of a running etcd at which it has no connection of another machine.
func (w *ways) try(ctx context.Context, i int) (found reach) {
	p, next := w.seen[i].Process, (i+1)%len(w.specs)
	if p == nil || next == i {
		return found
	}
	if p.Stalled {
		if listening, unreached := dialMembers(ctx, w.readers[i], w.specs, dialTimeout); listening != "" { // sshd may forbid all connections
			found.cutOff = unreached
		}
	}
	_, urls := w.seen[i].Now.AdvertisedURLs()
	if urls == nil {
		urls = w.specs[i].Member.ClientURLs
	}
	if len(p.Listeners) > 0 { // else the login does not see the connections of peers
		urls = slices.Concat(urls, w.specs[i].Member.PeerURLs)
	}
	found.reached = lists.Filter(urls, func(u string) bool { return hasVisitor(p, u) })
	if urls = lists.Filter(urls, func(u string) bool { return isRemote(u) && !hasVisitor(p, u) }); len(urls) == 0 {
		return found
	}
	if <-w.arrived[next]; w.readers[next] == nil {
		return found
	}
	from, l, timeout := w.readers[next], w.look, max(reachTimeout, time.Since(w.began))
	l.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return from.Dial(ctx, address)
	}
	accepts := lists.MapParallel(urls, func(u string) bool { return etcd.Accepts(ctx, l, u) })
	mayDial := sync.OnceValue(func() bool { // at its own URLs
		own := w.specs[next].Member
		return slices.ContainsFunc(slices.Concat(own.PeerURLs, own.ClientURLs), func(u string) bool { return etcd.Accepts(ctx, l, u) })
	})
	for k, u := range urls {
		if accepts[k] {
			found.reached = append(found.reached, u)
		} else if mayDial() {
			found.unreached, found.from = append(found.unreached, u), from.Name()
		}
	}
	return found
}

// isRemote reports whether a URL is meant for other machines.
func isRemote(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && !isLocal(text)
}

// hasVisitor reports whether etcd has a connection from another address at a URL.
func hasVisitor(p *proc.Process, url string) bool {
	return slices.ContainsFunc(p.Accepted, func(c proc.Connection) bool {
		return c.From != c.At.Addr() && inspect.Covers([]netip.AddrPort{c.At}, url)
	})
}

// dialMembers connects from a host to its own URLs, and to the peer URLs of the other hosts. It returns an own
// address that accepts connections, and the other hosts that accept none.
func dialMembers(ctx context.Context, r conn.Reader, hosts []engine.HostSpec, timeout time.Duration) (listening string, unreached []string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	accepting := lists.MapParallel(hosts, func(h engine.HostSpec) string {
		urls := h.Member.PeerURLs
		if h.Name == r.Name() {
			urls = slices.Concat(urls, h.Member.ClientURLs)
		}
		address, _, _ := inspect.FindListener(ctx, r.Dial, urls, timeout) // only a plan gets an error
		return address
	})
	for i, h := range hosts {
		if h.Name == r.Name() {
			listening = accepting[i]
		} else if accepting[i] == "" {
			unreached = append(unreached, h.Name)
		}
	}
	return listening, unreached
}

// findDetours returns an engine.Look that asks members where their etcd listens, if they have not answered and it does not
// listen at their client URLs. Such a member votes, and is not down. ok is false if there is none.
func findDetours(l engine.Look, c world.Cluster, hosts []HostFacts) (_ engine.Look, ok bool) {
	type detour struct{ host, address string }
	detours := map[string]detour{}
	for i := range hosts {
		seen, m := hosts[i].seen(), c.OnHost(hosts[i].Host)
		_, urls := seen.Now.AdvertisedURLs()
		listeners := inspect.ParseListeners(cmp.Or(seen.Now.Value("listen-client-urls"), "http://localhost:2379"))
		if seen.Process == nil || seen.Process.Contained && !hosts[i].isPod() || m != nil && (m.Version != "" || m.Refused) || m == nil && c.Known ||
			len(listeners) == 0 || !slices.Contains(seen.Process.Listeners, listeners[0]) && !listeners[0].Addr().IsUnspecified() {
			continue
		}
		for _, text := range urls {
			if u, err := url.Parse(text); err == nil && isRemote(text) && !inspect.Covers(listeners, text) {
				detours[u.Host], hosts[i].details().detour = detour{hosts[i].Host, listeners[0].String()}, true
			}
		}
	}
	dial := l.Dial
	l.Kept, l.Dial = nil, func(ctx context.Context, address string) (net.Conn, error) {
		if to, ok := detours[address]; ok {
			return l.DialFrom(ctx, to.host, to.address)
		}
		return dial(ctx, address)
	}
	return l, len(detours) > 0 && l.DialFrom != nil
}

// areCutApart reports whether two members answer, and neither host gets a connection to the other.
func (j *judge) areCutApart(a, b world.Member) bool {
	misses := func(from, to world.Member) bool {
		h := j.observedHost(from.Host)
		return from.Version != "" && h != nil && slices.Contains(h.details().cutOff, to.Host)
	}
	return misses(a, b) && misses(b, a)
}
