package runs

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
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

	// firstAnswer is how long to wait until the first host answers, and lateAnswer how
	// long after that for the others: a host that is down must not delay the repair of
	// the others.
	firstAnswer = 10 * time.Second
	lateAnswer  = 3 * time.Second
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
	Holder
}

// leaseWanted is what a run needs to take the lease.
type leaseWanted struct {
	cluster string
	hosts   []engine.HostSpec
	holder  Holder
	origin  string          // see claim
	stop    <-chan struct{} // closed when the operator no longer wants the run
	say     func(string)    // shows the operator why it takes long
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
func (l *Lease) acquire(ctx context.Context, w leaseWanted) error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	l.turn = make(chan struct{}, 1)
	l.cluster, l.hosts, l.lost = w.cluster, map[string]*leasedHost{}, nil
	l.claim = claim{ID: rand.Text(), Origin: w.origin, Stale: leaseStale, Holder: w.holder}
	for _, spec := range w.hosts {
		l.hosts[spec.Name] = &leasedHost{spec: spec}
	}
	l.mu.Unlock()

	first := map[string]string{} // lines of others when they were first seen
	told, yield := false, false
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, leaseStale/20) {
		began := time.Now()
		rivals, err := l.claimAll(ctx, yield, w.say)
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
				return &LockedError{Cluster: w.cluster, Holder: r.Holder}
			}
			yield = yield || !r.Working && r.ID < l.claim.ID
			if silent := r.lease.Age; silent > r.staleAfter()/2 && !told {
				told = true
				w.say(fmt.Sprintf("another etcdplay is working on cluster %s and has not responded for %s: %s; if it stays silent, this one continues in %s",
					w.cluster, silent.Round(time.Second), r.Holder, (r.staleAfter() - silent).Round(time.Second)))
			}
		}
		if yield {
			l.removeClaims(ctx)
		}
		select {
		case <-time.After(pause):
			continue
		case <-w.stop:
		case <-ctx.Done():
		}
		l.removeClaims(ctx)
		return fmt.Errorf("%w while waiting for another etcdplay; nothing was changed", ErrInterrupted)
	}
}

// staleAfter is how long the engine may not renew its claim before it loses it.
func (c claim) staleAfter() time.Duration {
	if c.Stale > 0 {
		return min(c.Stale, 5*time.Minute) // the line may be damaged
	}
	return leaseStale
}

// claimAll claims all hosts, or with look only reads their claims. It returns the claims
// of other engines, in the order of the hosts.
func (l *Lease) claimAll(ctx context.Context, look bool, say func(string)) ([]*rival, error) {
	hosts := l.presentHosts()
	rivals := make([]*rival, len(hosts))
	errs := askHosts(ctx, firstAnswer, hosts, func(ctx context.Context, i int) (err error) {
		rivals[i], err = l.claimHost(ctx, hosts[i], look)
		return err
	})
	for i, h := range hosts {
		if h.away = errs[i] != nil; h.away && ctx.Err() == nil && !errors.Is(errs[i], conn.ErrUnreachable) && !errors.Is(errs[i], conn.ErrRefused) {
			say(fmt.Sprintf("cannot check whether another etcdplay is working on host %s: %s", h.spec.Name, oneLine(errs[i].Error())))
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
func (l *Lease) claimHost(ctx context.Context, h *leasedHost, look bool) (*rival, error) {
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
	if look {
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
		case now.Line == "" && look:
			return nil, nil
		case now.Line == "", now.Rebooted, now.Age >= other.staleAfter(), other.Origin != "" && other.Origin == ours.Origin:
			if look {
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
	var hosts []*leasedHost
	l.mu.Lock()
	for _, h := range l.hosts {
		if h.line != "" {
			hosts = append(hosts, h)
		}
	}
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

// release ends the renewals and removes our line from the hosts.
func (l *Lease) release() {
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

// startRenewing renews the lease until release.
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
			l.lost = &LockedError{Cluster: l.cluster, Holder: r.Holder, Lost: true}
		}
	}
	switch {
	case l.lost != nil:
		return l.lost
	case len(hosts) == 0, slices.Contains(errs, nil):
		l.asked = began
		return nil
	}
	return fmt.Errorf("%w: no host of cluster %s can confirm that this run may go on: %w", conn.ErrUnreachable, l.cluster, errors.Join(errs...))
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
	if !taken || spec.Name == localhost || h != nil && !h.away {
		return taken, nil
	}
	h = &leasedHost{spec: spec}
	r, err := l.claimHost(ctx, h, false)
	if err != nil {
		return false, err
	}
	if r != nil {
		return false, &LockedError{Cluster: l.cluster, Holder: r.Holder}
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

// reach is what a program may change.
type reach int

const (
	changesNothing reach = iota // outside the run
	changesApart                // only what no run on the cluster depends on: see Type.Independent
	changesCluster
)

// ChangesCluster reports whether p may change the cluster, or anything that belongs to a member.
// Backups, for example, do not.
func ChangesCluster(p *engine.Program) bool { return reachOf(p) == changesCluster }

// reachOf returns what p may change. Only a run that may change the cluster needs the lease.
func reachOf(p *engine.Program) reach {
	most := changesNothing
	for _, ph := range p.Phases {
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			switch {
			case t.Call == nil && t.Type.Effect != engine.Change && t.Type.Effect != engine.Destroy:
			case t.Call == nil && t.Type.Independent:
				most = max(most, changesApart)
			default:
				return changesCluster
			}
		}
	}
	return most
}

// leaseHosts returns the hosts of the cluster's members and those that the playbook uses
// for certain. The operator's own machine is left out: it may work on several clusters at
// once.
func leaseHosts(p *engine.Program, id engine.Identity) []engine.HostSpec {
	f := hostCollector{hosts: map[string]bool{}}
	f.addProgram(p, newScope(id))
	specs := slices.Clone(f.order)
	for _, name := range p.Cluster.Members {
		if _, known := f.hosts[name]; known {
			continue
		}
		if spec, found := findHost(p, name); found {
			specs = append(specs, spec)
		}
	}
	return slices.DeleteFunc(specs, func(s engine.HostSpec) bool { return s.Name == localhost })
}

// lostLease reports whether another engine works on the cluster or on a host now, as err
// or the lease itself shows. Then nothing more may be changed, also not by rescue.
func (r *runner) lostLease(ctx context.Context, err error) bool {
	return ExitCode(err) == ExitLocked || ExitCode(r.env.Lease.Check(ctx)) == ExitLocked
}

// preferLostLease returns the loss of the lease instead of err, if it is lost: requests
// then fail with errors that do not say so.
func (l *Lease) preferLostLease(err error) error {
	_, lost := l.isConfirmed()
	if err == nil || lost == nil || ExitCode(err) == ExitLocked || errors.Is(err, ErrState) {
		return err
	}
	var te *taskError
	if errors.As(err, &te) {
		return &taskError{task: te.task, address: te.address, host: te.host, err: lost}
	}
	return lost
}

// presentHosts returns the hosts that are not away, sorted by name.
func (l *Lease) presentHosts() []*leasedHost {
	return slices.DeleteFunc(sortedValues(l.hosts), func(h *leasedHost) bool { return h.away })
}
