package swap

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// swapping is a data directory to be swapped, below dir.
func swapping(t *testing.T, dir, run string) map[string]cty.Value {
	t.Helper()
	for _, name := range []string{"etcd/member/wal", "etcd.new/member/wal"} {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	marker := `{"format":1,"run":"` + run + `","sum":"s","token":"t","initial_cluster":"m1=http://h:2380"}`
	if err := os.WriteFile(filepath.Join(dir, "etcd.new", provenance.MarkerName), []byte(marker), 0o600); err != nil {
		t.Fatal(err)
	}
	return map[string]cty.Value{
		"restored": cty.StringVal(filepath.Join(dir, "etcd.new")), "aside": cty.StringVal(filepath.Join(dir, "etcd.old")),
		"initial_cluster": cty.StringVal("m1=http://h:2380"), "data_dir": cty.StringVal(filepath.Join(dir, "etcd")),
	}
}

// TestSwapGuard holds that data is swapped only where nothing could go on as the
// old cluster, and only for what this run has restored.
func TestSwapGuard(t *testing.T) {
	masked := conn.Unit{ActiveState: "inactive", LoadState: "masked"}
	for name, c := range map[string]struct {
		unit  conn.Unit
		reach error
		run   string
		spoil func(dir string)
		want  string
	}{
		"stopped and masked":   {unit: masked},
		"stopped":              {unit: conn.Unit{ActiveState: "inactive", LoadState: "loaded"}, want: "could be started"},
		"held by a drop-in":    {unit: conn.Unit{ActiveState: "failed", LoadState: "loaded", DropInPaths: []string{"/etc/x.d/" + world.MaskDropin}}},
		"running":              {unit: conn.Unit{ActiveState: "active", LoadState: "loaded", MainPID: 7}, want: "etcd runs on h"},
		"on its way":           {unit: conn.Unit{ActiveState: "activating", LoadState: "masked"}, want: "etcd runs on h"},
		"not to be reached":    {reach: conn.ErrUnreachable, want: "cannot determine whether etcd runs"},
		"of another run":       {unit: masked, run: "other", want: "missing or incomplete"},
		"something kept there": {unit: masked, spoil: func(dir string) { _ = os.Mkdir(filepath.Join(dir, "etcd.old"), 0o700) }, want: "exists already"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, run := t.TempDir(), "r1"
			if c.run != "" {
				run = c.run
			}
			args := swapping(t, dir, run)
			if c.spoil != nil {
				c.spoil(dir)
			}
			h := snaptest.Quiet{Host: snaptest.Here(t), State: c.unit}
			l := engine.Look{
				Host: h, RunID: "r1", Cluster: engine.Cluster{DataDir: filepath.Join(dir, "etcd"), Unit: "etcd.service", Members: []string{"h"}},
				At:   func(context.Context, string) (conn.Reader, error) { return h, c.reach },
				Dial: func(context.Context, string) (net.Conn, error) { return nil, errors.New("refused") },
				Say:  func(string, ...any) {}, Progress: func(int64, int64) {},
			}
			typ := Type()
			given := enginetest.Args(typ, args)
			s, err := typ.Observe(t.Context(), l, given)
			if err != nil {
				t.Fatal(err)
			}
			err = typ.Guard("h", given, s, &world.World{}).Err()
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q", err, c.want)
			}
			if err != nil {
				return
			}
			if _, err := typ.Apply(t.Context(), engine.Hands{Look: l, Host: h}, given, s); err != nil {
				t.Fatal(err)
			}
			if found, _, err := typ.Settle(t.Context(), l, given, s); err != nil || found != engine.Done {
				t.Errorf("settled: %v, %v", found, err)
			}
			if again, err := typ.Observe(t.Context(), l, given); err != nil {
				t.Error(err)
			} else if planned, _ := typ.Plan(engine.Planning{World: &world.World{}, Observed: true, Cluster: l.Cluster}, given, again); planned.Needed {
				t.Errorf("once more: %+v", planned)
			}
		})
	}
}

// TestSwapSettles follows the two renames of a swap through all that a lost
// answer can leave.
func TestSwapSettles(t *testing.T) {
	for name, c := range map[string]struct {
		moved int // renames that were done
		want  engine.Settlement
	}{"nothing": {0, engine.NotDone}, "the old data is aside": {1, engine.Partial}, "all": {2, engine.Done}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			args := enginetest.Args(Type(), swapping(t, dir, "r1"))
			h := snaptest.Quiet{Host: snaptest.Here(t), State: conn.Unit{ActiveState: "inactive", LoadState: "masked"}}
			l := engine.Look{Host: h, RunID: "r1", Say: func(string, ...any) {}, Progress: func(int64, int64) {}}
			before, err := Type().Observe(t.Context(), l, args)
			if err != nil {
				t.Fatal(err)
			}
			for i, names := range [][2]string{{"etcd", "etcd.old"}, {"etcd.new", "etcd"}} {
				if i < c.moved {
					if err := os.Rename(filepath.Join(dir, names[0]), filepath.Join(dir, names[1])); err != nil {
						t.Fatal(err)
					}
				}
			}
			if got, _, err := Type().Settle(t.Context(), l, args, before); err != nil || got != c.want {
				t.Errorf("got %v, %v; want %v", got, err, c.want)
			}
			now, err := Type().Observe(t.Context(), l, args)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := Type().Apply(t.Context(), engine.Hands{Look: l, Host: h}, args, now); err != nil {
				t.Fatal(err)
			}
			if got, _, err := Type().Settle(t.Context(), l, args, before); err != nil || got != engine.Done {
				t.Errorf("completed: %v, %v", got, err)
			}
		})
	}
}
