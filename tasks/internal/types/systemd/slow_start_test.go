package systemd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/plantest"
)

func TestPlanOfSlowStart(t *testing.T) {
	for name, c := range map[string]struct {
		unit  string
		state unitState
		bytes int64
		want  string // in the details or the warnings; "" for none
	}{
		"Debian's unit":          {plantest.Unit, unitState{limit: 90 * time.Second}, 1 << 20, "TimeoutStartSec 1m30s; a drop-in under /run"},
		"a unit without a limit": {plantest.Unit, unitState{}, 8 << 30, ""},
		"a unit that is masked":  {plantest.Unit, unitState{isUnloaded: true}, 8 << 30, "lifts any limit"},
		"a limit that is lifted": {plantest.Unit, unitState{isLifted: true}, 8 << 30, "lifts any limit"},
		"a pod with little data": {engine.StaticPod, unitState{limit: 250 * time.Second}, 100 << 20, ""},
		"a pod with much data":   {engine.StaticPod, unitState{limit: 250 * time.Second}, 8 << 30, "needs more than 33 MiB/s. Otherwise kubelet restarts etcd"},
	} {
		p := plantest.Planning(&world.World{Cluster: world.Cluster{Members: []world.Member{{Name: "a", Size: c.bytes}, {Host: "demo-etcd-2", Planned: "task.add"}}}})
		p.Cluster.Unit = c.unit
		planned, got := engine.Planned{Needed: true}, ""
		planSlowStart(p, unitArgs{Unit: c.unit, State: "started"}, c.state, &planned)
		for _, d := range planned.Details {
			got += fmt.Sprintln(d.Name, d.Value)
		}
		for _, w := range planned.Warnings {
			got += w.Detail
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if planned.Usual.PerGiB != transferPerGiB {
			t.Errorf("%s: got the estimate %+v, want one for a transfer", name, planned.Usual)
		}
	}
}

// TestEstimateOfRestart: a restart with 2 GiB was measured to take 12 s.
func TestEstimateOfRestart(t *testing.T) {
	for bytes, want := range map[int64]engine.Usual{1 << 20: {}, 2 << 30: {Seconds: 11.7, Unsure: true}} {
		p := plantest.Planning(&world.World{Cluster: world.Cluster{Members: []world.Member{{Name: "a", Host: "demo-etcd-2", Size: bytes}}}})
		planned := engine.Planned{Needed: true}
		planSlowStart(p, unitArgs{Unit: p.Cluster.Unit, State: "restarted"}, unitState{}, &planned)
		if planned.Usual != want {
			t.Errorf("%d bytes: got %+v, want %+v", bytes, planned.Usual, want)
		}
	}
}
