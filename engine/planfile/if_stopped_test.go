package planfile

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
)

// The tests of cmd/internal/e2e/killtest compare these texts with what is there after a run was killed.

func TestDescribeStops(t *testing.T) {
	two, three := world.Budget{Known: true, Voters: 3, Quorum: 2, Healthy: 2}, world.Budget{Known: true, Voters: 3, Quorum: 2, Healthy: 3}
	change := func(name string, h world.Halfway, cleanup ...runs.Cleanup) runs.Entry {
		return runs.Entry{
			Kind: runs.TaskEntry, Name: "task." + name, Address: "task." + name, Effect: engine.Change, Place: engine.InPhase, Needed: true,
			Halfway: &h, Cleanup: cleanup,
		}
	}
	read := runs.Entry{Kind: runs.TaskEntry, Name: "task.read", Address: "task.read", Effect: engine.Read, Place: engine.InPhase}
	undo := change("undo", world.Halfway{Budget: two})
	undo.Place, undo.Action = engine.InRescue, engine.Action{Do: "remove member", Whom: "b"}
	restart := change("restart", world.Halfway{Budget: three})
	restart.During = &two
	p := &runs.Plan{
		Identity: engine.Identity{ID: "r1"}, Cluster: world.Cluster{Known: true},
		Entries: []runs.Entry{
			read,
			change("stop", world.Halfway{Budget: two, Stopped: []string{"b"}}),
			read,
			change("move", world.Halfway{Budget: two, Stopped: []string{"b"}, Left: []string{"b"}, Aside: []string{"b"}}),
			change("add", world.Halfway{Budget: two, Stopped: []string{"b"}, Waiting: []string{"b"}, Aside: []string{"b"}}, runs.Cleanup{Address: "task.undo", Perhaps: true}),
			undo,
			change("start", world.Halfway{Budget: three}),
			restart,
			read,
		},
	}
	always, each := describeStops(p)
	for _, text := range []string{"`etcdplay resume r1`", "`etcdplay abort r1`"} {
		if !strings.Contains(always, text) {
			t.Errorf("%q does not have %s", always, text)
		}
	}
	const no = "No further member may fail: 2 serve, and 2 are needed. "
	for i, want := range []string{
		"Nothing is changed yet.",
		"No member serves. b: etcd perhaps stopped.",
		no + "b: etcd stopped.",
		no + "b: etcd stopped, perhaps no longer a member, old data perhaps moved aside.",
		no + "b: etcd stopped, no longer a member or a learner without a vote, old data moved aside. `abort` would perhaps remove member b.",
		"",
		"At worst, no further member may fail: 2 serve, and 2 are needed. b: etcd perhaps stopped, a learner without a vote or a member, old data perhaps moved aside.",
		"At worst, no further member may fail: 2 serve, and 2 are needed.",
		"One more member may fail: 3 serve, and 2 are needed. Only checks are left.",
	} {
		if each[i] != want {
			t.Errorf("%d, %s: got\n%s\nwant\n%s", i, p.Entries[i].Name, each[i], want)
		}
	}
}

func TestExpected(t *testing.T) {
	times := func(cluster, task, host string, remote bool, seconds ...int) (all []runs.TaskTime) {
		for i, s := range seconds {
			all = append(all, runs.TaskTime{
				Run: cluster + string(rune('a'+i)), Cluster: cluster, Remote: remote, Task: task, Type: "systemd_unit", State: "started", Host: host, Changed: true,
				Elapsed: time.Duration(s) * time.Second,
			})
		}
		return all
	}
	past := sortTimes(append(append(append(times("prod", "start", "a", true, 3, 5, 40), times("prod", "start", "b", true, 9)...), times("other", "up", "x", true, 20)...), times("box", "go", "y", false, 1)...), "prod")
	for _, c := range []struct {
		task, host, state string
		seconds           float64
		runs              int
	}{
		{"task.start", "a", "started", 5, 3},
		{`task.join["x/y"]/task.start["c"]`, "c", "started", 7, 3}, // the others of the cluster
		{"task.up", "a", "started", 20, 1},                         // the same task elsewhere
		{"task.go", "a", "started", 7, 3},                          // the same type here; a sandbox does not count
		{"task.stop", "a", "masked", 0.7, 0},
	} {
		e := &runs.Entry{
			Kind: runs.TaskEntry, Address: c.task, Type: "systemd_unit", Definition: tasks.Find("systemd_unit"), Effect: engine.Change, Needed: true, Host: c.host,
			Args: cty.ObjectVal(map[string]cty.Value{"state": cty.StringVal(c.state)}),
		}
		if got := past.expect(e); got.Seconds != c.seconds || got.Runs != c.runs {
			t.Errorf("%s on %s: got %+v, want %v s of %d runs", c.task, c.host, got, c.seconds, c.runs)
		}
	}
	plain := engine.Define(engine.Spec[struct{}, struct{}, struct{}]{
		Name: "plain", Doc: "Gives no usual time.", Effect: engine.Change,
		Apply: func(context.Context, engine.Hands, struct{}, struct{}) (r struct{}, err error) { return r, nil },
	})
	if got := usually(&runs.Entry{Definition: plain, Effect: engine.Change, Needed: true}); !got.Unsure || got.Seconds != 1 {
		t.Errorf("a type without a usual time: got %+v, want a second or more", got)
	}
	save := &runs.Entry{Kind: runs.TaskEntry, Definition: tasks.Find("etcd_snapshot_save"), Effect: engine.Change, Needed: true}
	if got := usually(save); !got.Unsure {
		t.Errorf("a snapshot of unknown size: got %+v, want it to be unsure", got)
	}
	save.Bytes = 2 << 30
	if got := usually(save); !got.Unsure || got.Seconds != 17 || got.Bytes != save.Bytes {
		t.Errorf("a snapshot of 2 GiB: got %+v, want very roughly 17 s", got)
	}
	save.Bytes = 1 << 20
	if got := usually(save); got.Unsure {
		t.Errorf("a small snapshot: got %+v, want it to be sure", got)
	}
}

func TestEarlierRunsHadLessData(t *testing.T) {
	past := sortTimes([]runs.TaskTime{{Cluster: "prod", Type: "systemd_unit", Changed: true, Elapsed: 2 * time.Second}}, "prod")
	for bytes, want := range map[int64]float64{1 << 20: 2, 8 << 30: 160} {
		e := &runs.Entry{Type: "systemd_unit", Definition: &engine.Type{}, Needed: true, Usual: engine.Usual{PerGiB: 20}, Bytes: bytes}
		if got := past.expect(e).Seconds; got != want {
			t.Errorf("%d bytes: got %g s, want %g", bytes, got, want)
		}
	}
}
