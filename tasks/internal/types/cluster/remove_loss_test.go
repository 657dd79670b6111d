package cluster

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The run has stopped the member, so nobody can compare its keys again.
func TestLossOfRemovalOutlastsTheStop(t *testing.T) {
	want := engine.Loss{What: "the writes that b has and a lacks", Typed: "lose the writes of b"}
	plan := engine.Look{Decisions: &engine.Decisions{}}
	removalLoss.Set(plan, "b", want)
	stopped := &world.World{Cluster: world.Cluster{Known: true, Members: []world.Member{
		{ID: "a", Endpoint: "http://127.0.0.1:1", Health: world.Healthy, Standing: world.Serves},
		{ID: "b", Health: world.Unhealthy},
	}}}
	resumed := &engine.Decisions{}
	resumed.Continue(plan.Decisions.List(), nil)
	for _, l := range []engine.Look{{Decisions: resumed}, {Decisions: resumed, Began: time.Now()}} {
		if got := findLossOfRemoval(t.Context(), l, RemoveArgs{ID: "b"}, stopped); got != want {
			t.Errorf("in a plan: %t: got %+v, want %+v", l.Began.IsZero(), got, want)
		}
	}
}
