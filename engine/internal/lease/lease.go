// Package lease keeps other engines off a cluster while one changes it. It knows the locks in the state folder and
// the claims and run notes on the hosts. It must not know plans, or how tasks are run.
package lease

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Two engines never change one cluster at the same time. The lock in the state folder
// stops other processes of the same operator. All others are stopped by a claim on the
// cluster's hosts: before its first change, an engine writes one line of text on each
// host, where only one engine at a time can have one. It renews the line while it works.
// A line that was not renewed for leaseStale, by the host's own clock, may be replaced by
// another engine. So an engine that was suspended or cut off asks the hosts before its
// next change, and stops if its line was replaced. No line has to be removed by hand.
//
// Engines that begin at the same moment may each get some of the hosts. The one with the
// smallest ID keeps its claims and waits; the others remove theirs.

const (
	// leaseStale is how long after its last renewal an engine loses the lease to another
	// one that wants it. The docs name this time.
	leaseStale = 20 * time.Second

	// FirstAnswer is how long to wait until the first host answers, and lateAnswer how
	// long after that for the others: a host that is down must not delay the repair of
	// the others.
	firstAnswer = 10 * time.Second
	lateAnswer  = 3 * time.Second

	// silentAnswer replaces lateAnswer once only hosts of Request.Silent are missing.
	silentAnswer = 500 * time.Millisecond
)

// Lease is an engine's exclusive right to change a cluster, kept on the cluster's hosts.
// Env has one for each command. Check allows everything until a run acquires the lease.
// A nil Lease allows everything and excludes no other engine.
type Lease struct {
	// Host returns a connection to a host of the inventory, without taking the host
	// over.
	Host func(ctx context.Context, spec engine.HostSpec) (conn.Leaser, error)

	// turn holds one token, for the goroutine that asks the hosts. It guards the fields
	// of hosts.
	turn chan struct{}

	mu      sync.Mutex
	cluster string
	claim   claim
	hosts   map[string]*leasedHost
	taken   bool
	asked   time.Time // the beginning of the last renewal that a host has confirmed
	lost    error     // set once another engine has taken a host
	end     func()    // ends the renewals
}

// claim is the line that an engine writes on a host.
type claim struct {
	ID      string        `json:"id"`
	Origin  string        `json:"origin,omitempty"` // the lock in the state folder that the engine holds; a process that now has this lock knows that the engine has ended
	Stale   time.Duration `json:"stale"`
	Working bool          `json:"working"` // false while it still waits for other hosts
	outcome.Holder
}

// leasedHost is what is known of the line on one host.
type leasedHost struct {
	spec engine.HostSpec
	line string // ours; "" if the host has none
	boot string // of the host, when it was written
	away bool   // it did not answer when the lease was acquired
}

// rival is another engine's claim on a host.
type rival struct {
	claim
	host  string
	lease conn.Lease
}

// acquire claims the hosts. It returns a *LockedError if another engine works on one of
// them, and waits if that engine may be dead. Hosts that do not answer are left out;
// Join takes them when they are needed.
func (l *Lease) acquire(ctx context.Context, w Request, hosts []engine.HostSpec, origin string) error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	l.turn = make(chan struct{}, 1)
	l.cluster, l.hosts, l.lost = w.Program.Cluster.Name, map[string]*leasedHost{}, nil
	l.claim = claim{ID: rand.Text(), Origin: origin, Stale: leaseStale, Holder: w.Holder}
	for _, spec := range hosts {
		l.hosts[spec.Name] = &leasedHost{spec: spec}
	}
	l.mu.Unlock()

	first := map[string]string{} // lines of others when they were first seen
	told, yield := false, false
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, leaseStale/20) {
		began := time.Now()
		rivals, err := l.claimAll(ctx, yield, w)
		if err == nil && len(rivals) == 0 && !yield {
			l.mu.Lock()
			l.taken, l.asked, l.claim.Working = true, began, true
			l.mu.Unlock()
			l.startRenewing()
			return nil
		}
		yield = false
		for _, r := range rivals {
			seen, known := first[r.host+" "+r.ID]
			if !known {
				first[r.host+" "+r.ID] = r.lease.Line
			}
			if known && r.Working && r.lease.Line != seen {
				l.removeClaims(ctx)
				return &outcome.LockedError{Cluster: l.cluster, Holder: r.Holder}
			}
			yield = yield || !r.Working && r.ID < l.claim.ID
			if silent := r.lease.Age; silent > r.staleAfter()/2 && !told {
				told = true
				w.Say(fmt.Sprintf("another etcdplay is working on cluster %s and has not responded for %s: %s; "+
					"if it still does not respond, this process takes over the run lock in %s",
					l.cluster, silent.Round(time.Second), r.Holder, (r.staleAfter() - silent).Round(time.Second)))
			}
		}
		if yield {
			l.removeClaims(ctx)
		}
		select {
		case <-time.After(pause):
			continue
		case <-w.Stop:
		case <-ctx.Done():
		}
		l.removeClaims(ctx)
		return fmt.Errorf("%w while waiting for another etcdplay; nothing was changed", outcome.ErrInterrupted)
	}
}

// staleAfter is how long the engine may not renew its claim before it loses it.
func (c claim) staleAfter() time.Duration {
	if c.Stale > 0 {
		return min(c.Stale, 5*time.Minute) // the line may be damaged
	}
	return leaseStale
}

// claimAll claims all hosts, or with onlyRead only reads their claims. It returns the claims
// of other engines, in the order of the hosts.
func (l *Lease) claimAll(ctx context.Context, onlyRead bool, w Request) ([]*rival, error) {
	hosts := l.presentHosts()
	rivals := make([]*rival, len(hosts))
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	isExpected := func(h *leasedHost) bool { return !slices.Contains(w.Silent, h.spec.Name) }
	var missing atomic.Int64
	missing.Store(int64(lists.Count(hosts, isExpected)))
	errs := askHosts(asking, firstAnswer, hosts, func(ctx context.Context, i int) (err error) {
		rivals[i], err = l.claimHost(ctx, hosts[i], onlyRead)
		if err == nil && isExpected(hosts[i]) && missing.Add(-1) == 0 {
			time.AfterFunc(silentAnswer, cancel)
		}
		return err
	})
	for i, h := range hosts {
		h.away = errs[i] != nil
		isStillSilent := !isExpected(h) && errors.Is(errs[i], context.Canceled)
		isOutOfReach := isStillSilent || errors.Is(errs[i], conn.ErrUnreachable) || errors.Is(errs[i], conn.ErrRefused)
		if h.away && ctx.Err() == nil && !isOutOfReach {
			w.Say(fmt.Sprintf("cannot check whether another etcdplay is working on host %s: %s", h.spec.Name, prose.OneLine(errs[i].Error())))
		}
	}
	return slices.DeleteFunc(rivals, func(r *rival) bool { return r == nil }), ctx.Err()
}

// askHosts calls ask for each host at once, and cancels the calls that take much longer
// than the first that succeeds.
func askHosts(ctx context.Context, limit time.Duration, hosts []*leasedHost, ask func(ctx context.Context, i int) error) []error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	answered := sync.OnceFunc(func() { time.AfterFunc(lateAnswer, cancel) })
	errs := make([]error, len(hosts))
	var all sync.WaitGroup
	for i := range hosts {
		all.Go(func() {
			if errs[i] = ask(ctx, i); errs[i] == nil {
				answered()
			}
		})
	}
	all.Wait()
	return errs
}

// claimHost writes or renews our line on the host. It returns the claim of another
// engine, if there is one. Our claim is lost if our line was there and is gone or
// replaced, and the host was not rebooted since.
func (l *Lease) claimHost(ctx context.Context, h *leasedHost, onlyRead bool) (*rival, error) {
	host, err := l.Host(ctx, h.spec)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	ours := l.claim
	l.mu.Unlock()
	text, err := json.Marshal(ours)
	if err != nil {
		return nil, err
	}
	old := h.line
	if onlyRead {
		old = "-" // no line is equal to this
	}
	for {
		now, err := host.SwapLease(ctx, old, string(text))
		if err != nil {
			return nil, err
		}
		if now.Swapped {
			h.line, h.boot = now.Line, now.Boot
			return nil, nil
		}
		other := rival{host: h.spec.Name, lease: now}
		// A line that cannot be parsed counts like one without any values.
		_ = json.Unmarshal([]byte(now.Claim), &other.claim)
		switch {
		case now.Line != "" && other.ID == ours.ID: // the answer to an earlier renewal was lost
		case h.line != "" && now.Boot == h.boot:
			h.line = ""
			return &other, nil
		case now.Line == "", now.Rebooted, now.Age >= other.staleAfter(), other.Origin != "" && other.Origin == ours.Origin:
			if onlyRead {
				return nil, nil
			}
		default:
			return &other, nil
		}
		old = now.Line
	}
}

// removeClaims removes our line from all hosts. A line that cannot be removed expires.
func (l *Lease) removeClaims(ctx context.Context) {
	l.mu.Lock()
	hosts := lists.Filter(slices.Collect(maps.Values(l.hosts)), func(h *leasedHost) bool { return h.line != "" })
	l.mu.Unlock()
	askHosts(context.WithoutCancel(ctx), lateAnswer, hosts, func(ctx context.Context, i int) error {
		return l.removeClaim(ctx, hosts[i])
	})
}

// removeClaim removes our line from one host.
func (l *Lease) removeClaim(ctx context.Context, h *leasedHost) error {
	host, err := l.Host(ctx, h.spec)
	for old := h.line; err == nil; {
		var now conn.Lease
		now, err = host.SwapLease(ctx, old, "")
		var left claim
		if now.Swapped || json.Unmarshal([]byte(now.Claim), &left) != nil || left.ID != l.claim.ID {
			break
		}
		old = now.Line // the answer to a renewal was lost
	}
	h.line = ""
	return err
}

// Release ends the renewals and removes our line from the hosts.
func Release(l *Lease) {
	if l == nil || l.end == nil {
		return
	}
	l.end()
	l.end = nil
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	l.mu.Lock()
	l.taken = false // so that it is no longer renewed
	l.mu.Unlock()
	l.removeClaims(context.Background())
}

// startRenewing renews the lease until Release.
func (l *Lease) startRenewing() {
	ctx, cancel := context.WithCancel(context.Background())
	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(leaseStale / 4)
		defer tick.Stop()
		for {
			l.turn <- struct{}{}
			_ = l.renew(ctx, leaseStale/4) // Check returns it
			<-l.turn
			select {
			case <-tick.C:
			case <-quit:
				return
			}
		}
	}()
	l.end = func() {
		close(quit)
		late := time.AfterFunc(time.Second, cancel) // do not wait for a host that is down
		<-ended
		late.Stop()
		cancel()
	}
}

// renew renews the lease on all hosts that have our line. The caller has l.turn.
func (l *Lease) renew(ctx context.Context, limit time.Duration) error {
	began := time.Now()
	l.mu.Lock()
	hosts := l.presentHosts()
	l.mu.Unlock()
	rivals := make([]*rival, len(hosts))
	errs := askHosts(ctx, limit, hosts, func(ctx context.Context, i int) (err error) {
		rivals[i], err = l.claimHost(ctx, hosts[i], false)
		return err
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range rivals {
		if r != nil && l.lost == nil {
			l.lost = &outcome.LockedError{Cluster: l.cluster, Holder: r.Holder, Lost: true}
		}
	}
	switch {
	case l.lost != nil:
		return l.lost
	case len(hosts) == 0, slices.Contains(errs, nil):
		l.asked = began
		return nil
	}
	return fmt.Errorf("%w: no host of cluster %s can confirm that this run still has the run lock: %w", conn.ErrUnreachable, l.cluster, errors.Join(errs...))
}

// Check returns nil while this engine may change the cluster. While the renewals succeed,
// it does not ask the hosts. After a longer break, in which this process or its machine
// may have been suspended, it does. It returns a *LockedError if another engine has taken
// the cluster over.
func (l *Lease) Check(ctx context.Context) error {
	if fresh, err := l.isConfirmed(); fresh || err != nil {
		return err
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if fresh, err := l.isConfirmed(); fresh || err != nil { // by the renewal that had the turn
		return err
	}
	return l.renew(ctx, firstAnswer)
}

// isConfirmed reports whether the lease needs no confirmation now.
func (l *Lease) isConfirmed() (bool, error) {
	if l == nil {
		return true, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.taken || elapsedSince(l.asked) < leaseStale*3/4, l.lost
}

// elapsedSince is the time since t. The monotonic clock may stop while a machine is
// suspended, and the wall clock may be set, so the larger difference counts. A wall clock
// that was set back counts as a long time.
func elapsedSince(t time.Time) time.Duration {
	now := time.Now()
	wall := now.Round(0).Sub(t.Round(0))
	if wall < 0 {
		return math.MaxInt64
	}
	return max(now.Sub(t), wall)
}

// Join acquires the lease on one more host, which the run did not know that it needs or
// which did not answer before. held is false if no run has the lease: then the host must
// not be changed.
func (l *Lease) Join(ctx context.Context, spec engine.HostSpec) (held bool, err error) {
	l.mu.Lock()
	h, taken := l.hosts[spec.Name], l.taken
	l.mu.Unlock()
	if !taken || spec.Name == evaluate.Localhost || h != nil && !h.away {
		return taken, nil
	}
	h = &leasedHost{spec: spec}
	r, err := l.claimHost(ctx, h, false)
	if err != nil {
		return false, err
	}
	if r != nil {
		return false, &outcome.LockedError{Cluster: l.cluster, Holder: r.Holder}
	}
	l.mu.Lock()
	if taken = l.taken; taken {
		l.hosts[spec.Name] = h
	}
	l.mu.Unlock()
	if !taken { // the run has ended meanwhile
		return false, l.removeClaim(ctx, h)
	}
	return true, nil
}

// leaseHosts returns the hosts of the cluster's members and those that the playbook uses
// for certain. The operator's own machine is left out: it may work on several clusters at
// once.
func leaseHosts(p *engine.Program, id engine.Identity) []engine.HostSpec {
	f := evaluate.ListHosts(p, id)
	specs := slices.Clone(f.Specs)
	for _, name := range p.Cluster.Members {
		if _, known := f.ReadsUnits[name]; known {
			continue
		}
		if spec, found := evaluate.FindHost(p, name); found {
			specs = append(specs, spec)
		}
	}
	return slices.DeleteFunc(specs, func(s engine.HostSpec) bool { return s.Name == evaluate.Localhost })
}

// presentHosts returns the hosts that are not away, sorted by name.
func (l *Lease) presentHosts() []*leasedHost {
	all := slices.SortedFunc(maps.Values(l.hosts), func(a, b *leasedHost) int { return cmp.Compare(a.spec.Name, b.spec.Name) })
	return slices.DeleteFunc(all, func(h *leasedHost) bool { return h.away })
}

// Lost returns a *outcome.LockedError if a renewal has found that another engine has taken over. It asks no host.
func Lost(l *Lease) error {
	_, lost := l.isConfirmed()
	return lost
}

// OnHosts calls do for all hosts that have answered when the lease was acquired, and returns the
// names of those on which it has succeeded.
func OnHosts(ctx context.Context, l *Lease, do func(context.Context, engine.HostSpec) error) (names []string) {
	if l == nil || l.turn == nil {
		return nil
	}
	l.turn <- struct{}{}
	hosts := l.presentHosts()
	<-l.turn
	errs := askHosts(ctx, firstAnswer, hosts, func(ctx context.Context, i int) error { return do(ctx, hosts[i].spec) })
	for i, err := range errs {
		if err == nil {
			names = append(names, hosts[i].spec.Name)
		}
	}
	return names
}
