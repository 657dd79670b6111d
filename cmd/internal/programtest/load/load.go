// Package load is clients that use an etcd cluster while a test does something to it, and the
// judgement on what they saw: that a client which tries twice is always served, that no
// accepted write is lost, and that the cluster stayed linearizable. It knows etcd's client
// alone; whoever starts it knows the cluster. Begin reading with Start. It must not know what the test does to the
// cluster.
package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// pause is between two turns at a member. None waits for the one before it: while the
	// leadership moves, etcd drops writes that came to a follower, without a word.
	pause = 100 * time.Millisecond
	// keys is how many the clients share. A member has one turn at a time for each, so that a
	// slow one is not flooded and the history of a key has few operations at once.
	keys = 10
	// answerTimeout is how long a request may take before another member is tried.
	answerTimeout = 5 * time.Second
	// retryPause is before the second try. Every member drops writes while the leadership moves.
	retryPause = 500 * time.Millisecond
	// finalTimeout is for reading at the end what is there.
	finalTimeout = 30 * time.Second
)

// Clients write to and read from all members of a cluster all the time. What a member does not
// answer is asked once more, of another one.
type Clients struct {
	// MayBeRefused is for hosts that get or lose their members: a request that two of them have not
	// answered is then no error. It is set before Stop.
	MayBeRefused bool

	members []*member
	prefix  string // of all their keys
	begun   time.Time
	stop    context.CancelFunc
	turns   sync.WaitGroup
	values  atomic.Int64 // each write has a value of its own

	mu      sync.Mutex
	history []operation
	refused []string      // why, for each request that two members did not answer
	written time.Duration // when the last write was accepted
	report  Report
}

// Report is how the clients were served.
type Report struct {
	Writes int           // accepted ones
	Second int           // those of them that only the second member accepted
	Reads  int           // answered ones
	Gap    time.Duration // the longest time without an accepted write
}

func (r Report) String() string {
	return fmt.Sprintf("%d writes accepted, %d of them by the second member, %d reads, longest gap %s",
		r.Writes, r.Second, r.Reads, r.Gap.Round(time.Millisecond))
}

// Start begins to use the members, of which there have to be two or more: each configuration is
// that of a client of one. Stop has to be called.
func Start(members ...clientv3.Config) (*Clients, error) {
	if len(members) < 2 {
		return nil, fmt.Errorf("%d members, and a second try needs two", len(members))
	}
	now := time.Now()
	c := &Clients{prefix: fmt.Sprintf("/load/%d/", now.UnixNano()), begun: now}
	for _, config := range members {
		m, err := newMember(config)
		if err != nil {
			c.close()
			return nil, err
		}
		c.members = append(c.members, m)
	}
	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	for i := range c.members {
		c.turns.Go(func() { c.use(ctx, i) })
	}
	return c, nil
}

// use begins a turn at member i again and again.
func (c *Clients) use(ctx context.Context, i int) {
	free := make(chan int, keys)
	for key := range keys {
		free <- key
	}
	time.Sleep(pause * time.Duration(i) / time.Duration(len(c.members))) // the members in turn
	for turn := 0; ctx.Err() == nil; turn++ {
		key := <-free
		c.turns.Go(func() {
			c.turn(i, key, turn%2 == 0)
			free <- key
		})
		time.Sleep(pause)
	}
}

// turn writes to member i and reads it at the next one, or reads at the next one and writes only
// if nobody else has written since.
func (c *Clients) turn(i, key int, writeFirst bool) {
	if writeFirst {
		c.ask(i, operation{kind: put, key: key})
	}
	read, ok := c.ask(i+1, operation{kind: get, key: key})
	if !writeFirst && ok {
		c.ask(i, operation{kind: swap, key: key, old: read.found})
	}
}

// ask asks member i, and once more another one. It returns the operation with the answer, and
// false if there was none.
func (c *Clients) ask(i int, o operation) (operation, bool) {
	begun := time.Since(c.begun)
	m := c.members[i%len(c.members)]
	var errs []string
	for try := range 2 {
		if try > 0 {
			time.Sleep(retryPause)
			m = c.another(i)
		}
		o.sent = time.Since(c.begun)
		if o.kind != get {
			o.value = fmt.Sprint(c.values.Add(1))
		}
		err := m.do(c.prefix, &o)
		o.answered, o.unknown = time.Since(c.begun), err != nil
		c.record(o, try)
		if err == nil {
			return o, true
		}
		errs = append(errs, err.Error())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refused = append(c.refused, fmt.Sprintf("after %s, a %s for %s: %s",
		begun.Round(time.Millisecond), o.kind, (time.Since(c.begun)-begun).Round(time.Millisecond), strings.Join(errs, "; then ")))
	return o, false
}

// another is the next member after i that is connected, as etcd's own client chooses one.
func (c *Clients) another(i int) *member {
	for n := 1; n < len(c.members); n++ {
		if m := c.members[(i+n)%len(c.members)]; m.connected() {
			return m
		}
	}
	return c.members[(i+1)%len(c.members)]
}

func (c *Clients) record(o operation, try int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history = append(c.history, o)
	switch {
	case o.unknown || o.missed():
	case o.kind == get:
		c.report.Reads++
	default:
		c.report.Writes++
		c.report.Second += try
		c.noteGap(o.answered)
	}
}

// noteGap ends the time without an accepted write.
func (c *Clients) noteGap(now time.Duration) {
	c.report.Gap = max(c.report.Gap, now-c.written)
	c.written = max(c.written, now)
}

// Stop waits for all requests, and reads at each member that still answers what has remained of
// them. The error names the requests that two members refused, the accepted writes that are
// lost, and a key whose history is not linearizable. It may be called again, for nothing.
func (c *Clients) Stop() (Report, error) {
	if c == nil || c.stop == nil {
		return Report{}, nil
	}
	c.stop()
	c.stop = nil
	defer c.close()
	c.mu.Lock()
	c.noteGap(time.Since(c.begun))
	report := c.report // later answers are to requests that were under way
	c.mu.Unlock()
	c.turns.Wait()
	report.Writes, report.Second, report.Reads = c.report.Writes, c.report.Second, c.report.Reads

	var errs []error
	if len(c.refused) > 0 && !c.MayBeRefused {
		slices.Sort(c.refused)
		errs = append(errs, fmt.Errorf("two members did not answer:\n%s", strings.Join(c.refused, "\n")))
	}
	if report.Writes == 0 {
		errs = append(errs, errors.New("no write was accepted"))
	}
	return report, errors.Join(append(errs, c.judge())...)
}

// judge compares what was answered with what the members have at the end.
func (c *Clients) judge() error {
	var kept map[string]int64
	for i, m := range c.members {
		if !m.connected() {
			continue // it has left the cluster
		}
		ctx, cancel := context.WithTimeout(context.Background(), finalTimeout)
		defer cancel()
		var err error
		if kept, err = m.kept(ctx, c.prefix); err == nil {
			err = lost(c.history, kept)
		}
		if err != nil {
			return fmt.Errorf("at the end, on member %d of %d: %w", i+1, len(c.members), err)
		}
	}
	if kept == nil {
		return errors.New("no member is connected at the end")
	}
	return linearizable(c.history, kept, time.Since(c.begun))
}

func (c *Clients) close() {
	for _, m := range c.members {
		_ = m.client.Close() // all requests have ended
	}
}
