package planner

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A planned start cures a cluster that does not answer, but not one that answers and cannot be used.
func TestAwaitsFirstAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		cluster    world.Cluster
		unit, rule string
		want       bool
	}{
		"stopped cluster":     {world.Cluster{}, "started", "Q0", true},
		"no start is planned": {world.Cluster{}, "stopped", "Q0", false},
		"another rule":        {world.Cluster{}, "started", "Q1", false},
		"refused credentials": {world.Cluster{Refused: true}, "started", "Q0", false},
		"two clusters":        {world.Cluster{Split: true}, "started", "Q0", false},
		"no member list":      {world.Cluster{ID: "1f"}, "started", "Q0", false},
	} {
		hosts := map[string]*world.Host{"a": {Units: map[string]string{"etcd.service": c.unit}}}
		w := &planWalk{
			planner: &planner{world: &world.World{Cluster: c.cluster, Hosts: hosts}},
			program: &engine.Program{Cluster: engine.Cluster{Unit: "etcd.service"}},
		}
		if got := w.awaitsFirstAnswer(&world.Refusal{Failed: []world.Check{{ID: c.rule}}}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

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
