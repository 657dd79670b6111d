package etcdunit

import (
	"context"
	"io"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// Elections has the election timeout of a cluster's members, as far as it is known. etcd
// may take 5 s plus two election timeouts for a request (ReqTimeout in its package
// config), so limits for the default of 1 s are too short for a longer timeout.
type Elections struct {
	mu      sync.Mutex
	timeout time.Duration // the longest that was found; 0 if none was
	asking  bool
}

// ElectionsOf returns the Elections that all tasks of a command share.
func ElectionsOf(l engine.Look) *Elections {
	thing, _ := l.Kept.Get("election timeout", func() io.Closer { return &Elections{} })
	return thing.(*Elections)
}

// Close implements io.Closer. There is nothing to close.
func (*Elections) Close() error { return nil }

// Note records the election timeout of a member's start.
func (e *Elections) Note(s Start) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.timeout = max(e.timeout, s.ElectionTimeout())
}

// Timeout returns the election timeout, and at least etcd's default.
func (e *Elections) Timeout() time.Duration { return etcdflags.DefaultElection + e.Longer()/2 }

// Longer returns how much longer etcd may take for a request than with the default timeout.
func (e *Elections) Longer() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return 2 * max(e.timeout-etcdflags.DefaultElection, 0)
}

// Longer is ElectionsOf(l).Longer, for task types that wait for etcd.
func Longer(l engine.Look) time.Duration { return ElectionsOf(l).Longer() }

// Learn reads the election timeout from the hosts of the members at these endpoints,
// unless it is known. It does so in the background, and returns at once.
func (e *Elections) Learn(ctx context.Context, l engine.Look, endpoints []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.asking || e.timeout > 0 || l.At == nil {
		return
	}
	e.asking = true
	go func() {
		for _, host := range silence.OrderHosts(l, hostsAt(l.Cluster, endpoints)) {
			r, err := l.At(ctx, host)
			if err != nil {
				continue
			}
			u, err := r.Unit(ctx, l.Cluster.On(host).Unit)
			if err != nil {
				continue
			}
			if s, err := ReadUnmasked(ctx, r, u, l.Cluster.On(host).Unit); err == nil && len(s.Argv) > 0 {
				e.Note(s)
				return // asking stays true: all members have the same timeout
			}
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		e.asking = false
	}()
}

// hostsAt returns the members' hosts that have one of the endpoints.
func hostsAt(c engine.Cluster, endpoints []string) (hosts []string) {
	at := map[string]bool{}
	for _, text := range endpoints {
		if u, err := url.Parse(text); err == nil {
			at[u.Hostname()] = true
		}
	}
	return lists.Filter(c.Members, func(host string) bool {
		return slices.ContainsFunc(c.PeerURLs[host], func(text string) bool {
			u, err := url.Parse(text)
			return err == nil && at[u.Hostname()]
		})
	})
}

// Overdue is how long an answer may take before the election timeout is read from the hosts.
const Overdue = 2 * time.Second

// Within limits a request to d, which suits the default election timeout, plus Longer. The
// hosts are asked for their timeout only if the answer is late.
func (e *Elections) Within(ctx context.Context, d time.Duration, l engine.Look, endpoints []string) (context.Context, context.CancelFunc) {
	ctx, cancel := engine.WithPatience(ctx, d, e.Longer)
	late := time.AfterFunc(min(Overdue, d), func() { e.Learn(ctx, l, endpoints) })
	return ctx, func() {
		late.Stop()
		cancel()
	}
}
