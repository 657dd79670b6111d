package runs

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// A process does not notice that it was stopped, or that its machine was suspended, and
// then acts on old observations. Only the wall clock shows it: read every beat, it is
// suddenly far ahead.
const (
	beat      = 100 * time.Millisecond
	suspended = 300 * time.Millisecond // shorter suspensions are ignored; replacing a member takes half a second
)

// suspensions counts how often the process has been suspended.
type suspensions struct {
	mu    sync.Mutex
	last  time.Time // when the clock was read last
	count int
}

// countNow returns how often the process has been suspended so far.
func (a *suspensions) countNow() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now().Round(0) // without the monotonic clock, which sleeps too
	if gap := now.Sub(a.last); !a.last.IsZero() && (gap >= suspended || gap < 0) {
		a.count++
	}
	a.last = now
	return a.count
}

// startWatching reads the clock every beat until stop is called.
func (a *suspensions) startWatching() (stop func()) {
	a.countNow()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		for engine.Sleep(ctx, beat) {
			a.countNow()
		}
	}()
	return stop
}
