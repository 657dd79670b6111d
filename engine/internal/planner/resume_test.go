package planner

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// A task may connect to all hosts at once. With this many, an unguarded map crashes even without the race detector.
func TestUnreachableHostsAreRememberedInParallel(t *testing.T) {
	m := &planner{resumed: &pastRun{dead: map[string]error{}}}
	m.env.Host = func(context.Context, engine.HostSpec) (conn.Reader, error) { return nil, conn.ErrUnreachable }
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() {
			for i := range 50_000 {
				name := strconv.Itoa(i)
				_, err := m.host(t.Context(), engine.HostSpec{Name: name})
				if remembered := m.unreachableSince(name); err == nil || !errors.Is(remembered, err) {
					t.Errorf("host %s: got %v, but %v is remembered", name, err, remembered)
					return
				}
			}
		})
	}
	readers.Wait()
}
