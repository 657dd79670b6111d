package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// unitHost is a host that has the member's unit, and on which every command prints nothing.
type unitHost struct{ conn.Reader }

func (unitHost) Name() string { return "a" }
func (unitHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	return conn.Unit{Name: name, LoadState: "loaded", ActiveState: "active"}, nil
}

func (unitHost) Query(context.Context, conn.Command) (conn.Result, error) { return conn.Result{}, nil }

func TestPlanSaysPause(t *testing.T) {
	const offline, wait = "`etcdplay run defrag --var offline=true --var min_free=0`", "Choose a time"
	for name, c := range map[string]struct {
		change           func(*world.Cluster, *engine.Look)
		summary, warning string
	}{
		"large": {func(*world.Cluster, *engine.Look) {}, "it hangs for about 16s, and its clients may lose leases", offline},
		"small": {func(c *world.Cluster, _ *engine.Look) { c.Members[0].InUse = 1 << 20 }, "it hangs for less than 1s", ""},
		"after a compaction": {
			func(c *world.Cluster, _ *engine.Look) { c.Compacted = true }, "it hangs for up to about 16s, and its clients may lose leases", offline,
		},
		"full": {
			func(c *world.Cluster, _ *engine.Look) { c.Alarms = []world.Alarm{{Member: "2", Kind: "NOSPACE"}} },
			"16s", "`etcdplay run free-space --var offline=true`",
		},
		"two voters":            {func(c *world.Cluster, _ *engine.Look) { c.Members = c.Members[:2] }, "16s", wait},
		"a member without host": {func(c *world.Cluster, _ *engine.Look) { c.Members[2].Host = "" }, "16s", wait},
		"k3s":                   {func(_ *world.Cluster, l *engine.Look) { l.Cluster.Unit = "k3s.service" }, "16s", wait},
		"no access to hosts": {func(_ *world.Cluster, l *engine.Look) {
			l.At = func(context.Context, string) (conn.Reader, error) { return nil, errors.New("no connection") }
		}, "16s", wait},
	} {
		w := &world.World{Cluster: world.Cluster{Known: true}}
		for _, id := range []string{"1", "2", "3"} {
			w.Cluster.Members = append(w.Cluster.Members, world.Member{ID: id, Name: "m" + id, Host: "h" + id, Health: world.Healthy, Size: 2_200e6, InUse: 1_400e6})
		}
		warning := ""
		l := engine.Look{
			Cluster: engine.Cluster{Unit: "etcd.service"},
			At:      func(context.Context, string) (conn.Reader, error) { return unitHost{}, nil },
			Warn:    func(summary, detail string) { warning = summary + ": " + detail },
		}
		c.change(&w.Cluster, &l)
		if planned, _ := planDefragment(engine.Planning{World: w}, DefragmentArgs{ID: "1"}, spaceState{}); !strings.Contains(planned.Summary, c.summary) {
			t.Errorf("%s: got %q, want %q", name, planned.Summary, c.summary)
		}
		warnOfPause(t.Context(), l, "1", &w.Cluster)
		if !strings.Contains(warning, c.warning) || (warning == "") != (c.warning == "") {
			t.Errorf("%s: got the warning %q, want %q", name, warning, c.warning)
		}
	}
}
