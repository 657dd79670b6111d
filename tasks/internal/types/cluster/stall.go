package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// writeWatch measures how long the cluster accepts no write while a task works on it. It
// writes nothing: see sendEmptyWrite.
type writeWatch struct {
	access    *etcdclient.Cluster
	endpoints []string // of the members that are asked, in turn
	next      int
	finish    chan struct{} // closed by stop
	ended     chan struct{} // closed when longest is final
	cancel    context.CancelFunc
	longest   time.Duration
}

// The pause between two requests grows with the time that the watch takes, so that a long
// one does not fill the log: to a thousandth of it, within these limits.
const (
	minWatchPause = 5 * time.Millisecond
	maxWatchPause = 100 * time.Millisecond
)

// If a request is not answered, another member is asked after firstPatience, and again after
// twice as long each time.
const (
	firstPatience = 20 * time.Millisecond
	maxPatience   = time.Second
)

// watchWrites begins a watch that asks these members, which must be voters and not the one
// that the task works on. It returns once they are connected. The watch ends with stop, or
// with ctx.
func watchWrites(ctx context.Context, a *etcdclient.Cluster, members []world.Member) *writeWatch {
	ctx, cancel := context.WithCancel(ctx)
	w := &writeWatch{access: a, finish: make(chan struct{}), ended: make(chan struct{}), cancel: cancel}
	if slices.ContainsFunc(members, examine.IsHarmedByEmptyWrites) {
		members = nil
	}
	held := make([]*etcdclient.Client, len(members)) // so that the requests share one connection to each member
	accepted := make([]bool, len(members))
	var all sync.WaitGroup
	for i, m := range members {
		all.Go(func() {
			endpoint := a.EndpointOf(ctx, m)
			if endpoint == "" {
				return
			}
			c, err := a.OpenClient(ctx, endpoint)
			if err != nil {
				return
			}
			first, cancel := context.WithTimeout(ctx, a.ReadTimeout)
			defer cancel()
			held[i], accepted[i] = c, examine.SendEmptyWrite(first, a, endpoint) == nil
		})
	}
	all.Wait()
	for i, c := range held {
		if accepted[i] {
			w.endpoints = append(w.endpoints, c.Endpoint)
		}
	}
	go func() {
		defer close(w.ended)
		w.measure(ctx)
		cancel()
		for _, c := range held {
			if c != nil {
				c.Release()
			}
		}
	}()
	return w
}

// watches reports whether the watch has a member to ask.
func (w *writeWatch) watches() bool { return len(w.endpoints) > 0 }

// stop ends the watch once a request is accepted. It returns the longest time that one had
// to wait for that.
func (w *writeWatch) stop() time.Duration {
	close(w.finish)
	late := time.AfterFunc(etcdclient.SettleFor, w.cancel)
	defer late.Stop()
	<-w.ended
	return w.longest
}

func (w *writeWatch) measure(ctx context.Context) {
	if !w.watches() {
		return
	}
	for begun := time.Now(); ; {
		w.longest = max(w.longest, w.awaitWrite(ctx))
		select {
		case <-time.After(min(max(time.Since(begun)/1000, minWatchPause), maxWatchPause)):
		case <-w.finish:
			return
		case <-ctx.Done():
			return
		}
	}
}

// awaitWrite returns how long it takes until a request is accepted. It does not give up the
// ones that wait: while leadership moves, etcd drops some and answers them only after 7 s, but
// with a slow disk an answer may just be late.
func (w *writeWatch) awaitWrite(ctx context.Context) time.Duration {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	begun := time.Now()
	answers := make(chan error)
	for patience := firstPatience; ; patience = min(2*patience, maxPatience) {
		endpoint := w.endpoints[w.next%len(w.endpoints)]
		w.next++
		go func() {
			err := examine.SendEmptyWrite(ctx, w.access, endpoint)
			select {
			case answers <- err:
			case <-ctx.Done():
			}
		}()
		select {
		case err := <-answers:
			if err == nil {
				return time.Since(begun)
			}
			engine.Sleep(ctx, minWatchPause)
		case <-time.After(patience):
		case <-ctx.Done():
			return time.Since(begun)
		}
	}
}

// otherVoters lists the voters that serve, without the member with this ID.
func otherVoters(c world.Cluster, id string) []world.Member {
	return lists.Filter(c.Members, func(m world.Member) bool { return !m.Learner && m.Health == world.Healthy && m.ID != id })
}

// formatElapsed is a duration in results, in milliseconds: "120ms", "3.402s".
func formatElapsed(d time.Duration) string { return d.Round(time.Millisecond).String() }
