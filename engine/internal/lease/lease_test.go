package lease

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// lineHost is the line that one host keeps. The connections have real ones; this one
// takes its time from the clock of a synctest bubble.
type lineHost struct {
	mu    sync.Mutex
	boot  int
	began time.Time
	line  string
}

func (h *lineHost) SwapLease(ctx context.Context, old, claim string) (conn.Lease, error) {
	select { // the way to the host and back
	case <-time.After(time.Duration(1+rand.IntN(50)) * time.Millisecond):
	case <-ctx.Done():
		return conn.Lease{}, ctx.Err()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	boot, uptime := fmt.Sprint("boot", h.boot), fmt.Sprintf("%.2f", time.Since(h.began).Seconds())
	swapped := h.line == old
	if swapped && claim != "" {
		h.line = boot + " " + uptime + " " + claim
	} else if swapped {
		h.line = ""
	}
	return conn.ParseLease(swapped, boot, uptime, h.line)
}

// hasLine reports whether an engine has left its line on the host.
func (h *lineHost) hasLine() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.line != ""
}

func (h *lineHost) reboot() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.boot, h.began, h.line = h.boot+1, time.Now(), ""
}

// lineHosts are the hosts a, b, c and d.
type lineHosts map[string]*lineHost

func newLineHosts() lineHosts {
	hosts := lineHosts{}
	for _, name := range []string{"a", "b", "c", "d"} {
		hosts[name] = &lineHost{began: time.Now()}
	}
	return hosts
}

// operator is one engine that wants to work on hosts.
type operator struct {
	*Lease
	mu  sync.Mutex
	off map[string]bool // hosts that it cannot reach; "" stands for all
}

func (hosts lineHosts) operator() *operator {
	o := &operator{off: map[string]bool{}}
	o.Lease = &Lease{Host: func(_ context.Context, spec engine.HostSpec) (conn.Leaser, error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.off[spec.Name] || o.off[""] {
			return nil, fmt.Errorf("host %s: %w", spec.Name, conn.ErrUnreachable)
		}
		return hosts[spec.Name], nil
	}}
	return o
}

func (o *operator) cut(name string, off bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.off[name] = off
}

// begin takes the lease on hosts, each named by a letter, in the name of user.
func (o *operator) begin(user, hosts, origin string) error {
	var specs []engine.HostSpec
	for _, r := range hosts {
		specs = append(specs, engine.HostSpec{Name: string(r)})
	}
	p := &engine.Program{Cluster: engine.Cluster{Name: "demo"}}
	r := Request{Program: p, Holder: outcome.Holder{RunID: "r", User: user, PID: 1, Machine: "m"}, Say: func(string) {}}
	return o.acquire(context.Background(), r, specs, origin)
}

func wantLocked(t *testing.T, err error, lost bool, user string) {
	t.Helper()
	var locked *outcome.LockedError
	if !errors.As(err, &locked) || locked.Lost != lost || locked.Holder.User != user || outcome.ExitCode(err) != outcome.ExitLocked {
		t.Errorf("got %v, want a *LockedError with the holder %q, lost %v", err, user, lost)
	}
}

// TestLeaseOneWins begins engines at the same moment, with hosts that overlap in one at
// least: one gets all of its hosts, and every other one is told that it works.
func TestLeaseOneWins(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		synctest.Test(t, func(t *testing.T) {
			hosts := newLineHosts()
			sets := []string{"abcd", "ba", "cab", "bd", "b"}
			random.Shuffle(len(sets), func(i, j int) { sets[i], sets[j] = sets[j], sets[i] })
			sets = sets[:2+random.IntN(4)]
			engines, errs := make([]*operator, len(sets)), make([]error, len(sets))
			var all, refused sync.WaitGroup
			refused.Add(len(sets) - 1)
			for i, set := range sets {
				engines[i] = hosts.operator()
				all.Go(func() {
					if errs[i] = engines[i].begin(set, set, ""); errs[i] != nil {
						refused.Done()
						return
					}
					refused.Wait() // it works until then
					if err := engines[i].Check(t.Context()); err != nil {
						t.Errorf("the engine on %s: %v", set, err)
					}
					Release(engines[i].Lease)
				})
			}
			all.Wait()
			if won := slices.Index(errs, nil); won < 0 || slices.Contains(errs[won+1:], nil) {
				t.Fatalf("%q: got %v, want exactly one to win", sets, errs)
			} else {
				for i, err := range errs {
					if i != won {
						wantLocked(t, err, false, sets[won])
					}
				}
			}
			for name, h := range hosts {
				if h.hasLine() {
					t.Errorf("a line is left on host %s", name)
				}
			}
		})
	}
}

// TestLeaseLost cuts an engine off for longer than its lease lasts.
func TestLeaseLost(t *testing.T) {
	for _, ended := range []bool{false, true} { // whether the next engine has ended when the first one is back
		synctest.Test(t, func(t *testing.T) {
			hosts := newLineHosts()
			first, second := hosts.operator(), hosts.operator()
			if err := first.begin("ada", "abc", "ada's lock"); err != nil {
				t.Fatal(err)
			}
			first.cut("", true)
			time.Sleep(time.Second)
			if err := first.Check(t.Context()); err != nil {
				t.Errorf("cut off for a moment: %v", err)
			}
			if err := second.begin("bob", "bcd", "bob's lock"); err != nil {
				t.Fatalf("the first engine is silent: got %v, want its lease to end", err)
			}
			if err := first.Check(t.Context()); !errors.Is(err, conn.ErrUnreachable) {
				t.Errorf("cut off for long: got %v, want unreachable", err)
			}
			user := "bob"
			if ended {
				Release(second.Lease)
				user = ""
			}
			first.cut("", false)
			wantLocked(t, first.Check(t.Context()), true, user)
			Release(first.Lease)
			if !ended {
				if err := second.Check(t.Context()); err != nil || !hosts["b"].hasLine() {
					t.Errorf("the second engine, once the first has ended: %v", err)
				}
				Release(second.Lease)
			}
		})
	}
}

// TestLeaseKept holds what does not cost an engine its lease.
func TestLeaseKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := newLineHosts()
		o := hosts.operator()
		o.cut("c", true)
		if err := o.begin("ada", "abc", ""); err != nil {
			t.Fatalf("with one host down: %v", err)
		}
		check := func(what string) {
			t.Helper()
			if err := o.Check(t.Context()); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
		hosts["a"].reboot()
		time.Sleep(time.Minute)
		check("a host was booted")
		if !hosts["a"].hasLine() {
			t.Error("the host that was booted has no lease")
		}
		o.cut("", true)
		time.Sleep(time.Minute)
		o.cut("", false)
		check("cut off, and nobody else came")
		o.cut("c", false)
		if held, err := o.Join(t.Context(), engine.HostSpec{Name: "c"}); !held || err != nil || !hosts["c"].hasLine() {
			t.Errorf("a host that is back: got %v, %v", held, err)
		}
		other := hosts.operator()
		wantLocked(t, other.begin("bob", "c", ""), false, "ada")
		Release(o.Lease)
		if held, _ := o.Join(t.Context(), engine.HostSpec{Name: "c"}); held {
			t.Error("a host was joined after the end")
		}
	})
}

// TestLeaseOfTheSameLock: who holds the lock that a lease was taken under need not
// wait; a copy of the state folder has another lock.
func TestLeaseOfTheSameLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := newLineHosts()
		killed, resumed, copied := hosts.operator(), hosts.operator(), hosts.operator()
		if err := killed.begin("ada", "abc", "lock"); err != nil {
			t.Fatal(err)
		}
		killed.cut("", true)
		began := time.Now()
		if err := resumed.begin("ada", "abc", "lock"); err != nil || time.Since(began) > time.Second {
			t.Errorf("got %v after %s, want the lease at once", err, time.Since(began))
		}
		wantLocked(t, copied.begin("eve", "abc", "copy"), false, "ada")
		Release(resumed.Lease)
		Release(killed.Lease)
	})
}

// TestLeaseOfNobody: a line that no engine understands blocks no longer than any other.
func TestLeaseOfNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := newLineHosts()
		hosts["a"].line = "boot0 0.00 \x1b[31m{"
		o := hosts.operator()
		if err := o.begin("ada", "ab", ""); err != nil {
			t.Error(err)
		}
		Release(o.Lease)
	})
}

func TestHolderIsPrintable(t *testing.T) {
	text := (&outcome.LockedError{Cluster: "demo", Holder: outcome.Holder{RunID: "r\x1b[2J\n", User: "ada", PID: 1}}).Error()
	if strings.ContainsAny(text, "\x1b\n") || !strings.Contains(text, "of ada") {
		t.Errorf("got %q", text)
	}
}

// TestSilentHost does not wait again for a host that the plan has found silent, but still waits for a slow one.
func TestSilentHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := newLineHosts()
		delays := map[string]time.Duration{"b": time.Second, "c": time.Hour}
		l := &Lease{Host: func(ctx context.Context, spec engine.HostSpec) (conn.Leaser, error) {
			engine.Sleep(ctx, delays[spec.Name])
			return hosts[spec.Name], ctx.Err()
		}}
		defer Release(l)
		began := time.Now()
		request := Request{Program: &engine.Program{}, Silent: []string{"c"}, Say: func(text string) { t.Errorf("got the message %q, want none", text) }}
		err := l.acquire(t.Context(), request, []engine.HostSpec{{Name: "a"}, {Name: "b"}, {Name: "c"}}, "")
		if took := time.Since(began); err != nil || took >= lateAnswer || !hosts["b"].hasLine() {
			t.Errorf("got %v after %s, want a claim on b in less than %s", err, took, lateAnswer)
		}
	})
}
