package evaluate

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// Clock is the time that a task has left, in a plan or in a run.
type Clock struct {
	Limit time.Duration
	begun time.Time

	mu     sync.Mutex
	end    time.Time
	paused time.Time // zero while the clock runs
}

// StartClock returns the Clock of a task that begins now.
func StartClock(limit time.Duration) *Clock {
	now := time.Now()
	return &Clock{Limit: limit, begun: now, end: now.Add(limit)}
}

// Total returns the time that the task has been given, rounded for a message.
func (c *Clock) Total() time.Duration {
	added := c.Deadline().Sub(c.begun) - c.Limit
	return c.Limit.Round(time.Millisecond) + added.Round(time.Second)
}

// RestartAfter leaves the task at least d, and then its whole limit.
func (c *Clock) RestartAfter(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if end := time.Now().Add(d + c.Limit); end.After(c.end) {
		c.end = end
	}
}

// Deadline returns when the time is over, as things stand.
func (c *Clock) Deadline() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.paused.IsZero() {
		return c.end.Add(time.Since(c.paused))
	}
	return c.end
}

// Pause stops the clock until resume is called, for a wait that is not the task's own work.
func (c *Clock) Pause() (resume func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.paused = time.Now()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.end = c.end.Add(time.Since(c.paused))
		c.paused = time.Time{}
	}
}

// Bind returns a context that ends with the clock.
func (c *Clock) Bind(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	limited, stop := engine.WithPatience(ctx, c.Limit, func() time.Duration {
		for ctx.Err() == nil && time.Now().Before(c.Deadline()) {
			engine.Sleep(ctx, time.Until(c.Deadline()))
		}
		return 0
	})
	return clockContext{limited, c}, func() {
		stop()
		cancel()
	}
}

// clockContext has a deadline that may move, for the steps that take a share of the time that is left.
type clockContext struct {
	context.Context
	clock *Clock
}

func (c clockContext) Deadline() (time.Time, bool) {
	own := c.clock.Deadline()
	if ofCall, ok := c.Context.Deadline(); ok && ofCall.Before(own) {
		return ofCall, true
	}
	return own, true
}
