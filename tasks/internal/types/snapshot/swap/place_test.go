package swap

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestSwapIsWhole cuts a swap short at each of its changes, in every layout. If the change is
// refused, nothing is left of the swap. If nobody knows whether it was made, the next attempt
// completes it. In the end both data and log are the restored ones, and the old ones are kept.
func TestSwapIsWhole(t *testing.T) {
	for name, c := range snaptest.Layouts {
		for _, cause := range []error{errors.New("refused"), conn.ErrOutcomeUnknown} {
			for cut := 0; ; cut++ {
				ended := false
				t.Run(fmt.Sprintf("%s/%v/%d", name, cause, cut), func(t *testing.T) {
					dir := t.TempDir()
					at := func(p string) string { return filepath.Join(dir, p) }
					put := func(p, content string) {
						if err := errors.Join(os.MkdirAll(filepath.Dir(at(p)), 0o700), os.WriteFile(at(p), []byte(content), 0o600)); err != nil {
							t.Fatal(err)
						}
					}
					read := func(p string) string {
						b, _ := os.ReadFile(at(p)) // a missing file is shown as an empty one
						return string(b)
					}
					args := map[string]cty.Value{
						"restored": cty.StringVal(at(c.Restored)), "aside": cty.StringVal(at("etcd.old")), "data_dir": cty.StringVal(at("etcd")), "initial_cluster": cty.StringVal("m1=" + snaptest.Peer),
					}
					log, newLog, marked := "etcd/member/wal", layout.RestoredLog(at("etcd"), at(c.Restored), "", "r1"), ""
					if c.Log != "" {
						log, marked = c.Log, at(c.Log)
						args["wal_dir"] = cty.StringVal(marked)
						newLog = layout.RestoredLog(at("etcd"), at(c.Restored), marked, "r1")
					}
					put("etcd/member/snap/db", "old data")
					put(log+"/0.wal", "old log")
					newData := "/member/snap/db"
					if c.Mounted {
						newData = "/snap/db"
					}
					put(c.Restored+newData, "new data")
					put(strings.TrimPrefix(newLog, dir)+"/0.wal", "new log")
					put(c.Restored+"/"+provenance.MarkerName, fmt.Sprintf(`{"format":1,"run":"r1","sum":"s","token":"t","initial_cluster":"m1=%s","wal_dir":%q}`, snaptest.Peer, marked))

					h := &snaptest.CutOff{Host: snaptest.Here(t), State: conn.Unit{ActiveState: "inactive", LoadState: "masked"}, Left: cut, Err: cause}
					if c.Mounted {
						h.Mount = at("etcd")
					}
					l := snaptest.Hands(t, engine.Cluster{DataDir: at("etcd"), Unit: "etcd.service", Members: []string{"h"}}).Look
					l.Host, l.RunID = h, "r1"
					l.At = func(context.Context, string) (conn.Reader, error) { return h, nil }
					given := enginetest.Args(Type(), args)
					attempt := func() (engine.State, error) {
						s, err := Type().Observe(t.Context(), l, given)
						if err != nil {
							t.Fatal(err)
						}
						if err := Type().Guard("h", given, s, &world.World{}).Err(); err != nil {
							t.Fatal(err)
						}
						_, err = Type().Apply(t.Context(), engine.Hands{Look: l, Host: h}, given, s)
						return s, err
					}
					before, err := attempt()
					ended = err == nil
					found, _, serr := Type().Settle(t.Context(), l, given, before)
					switch {
					case serr != nil || ended != (found == engine.Done) || found == engine.Conflict:
						t.Fatalf("%v: settled as %q, %v", err, found, serr)
					case !ended && cause != conn.ErrOutcomeUnknown && found == engine.NotDone && (read("etcd/member/snap/db") != "old data" || read(log+"/0.wal") != "old log"):
						t.Errorf("%v: only a part was undone", err)
					}
					h.Left = 100
					if _, err := attempt(); err != nil {
						t.Fatal(err)
					}
					s, err := Type().Observe(t.Context(), l, given)
					if err != nil {
						t.Fatal(err)
					}
					planned, results := Type().Plan(engine.Planning{World: &world.World{}, Observed: true, Cluster: l.Cluster, RunID: "r1"}, given, s)
					if planned.Needed {
						t.Errorf("once more: %+v", planned)
					}
					if err := Type().Verify(t.Context(), l, given, results); err != nil {
						t.Error(err)
					}
					for p, want := range map[string]string{
						"etcd/member/snap/db": "new data", log + "/0.wal": "new log",
						c.Aside + "/snap/db": "old data", c.AsideOfLogs + "/0.wal": "old log",
					} {
						if !c.Mounted {
							p = strings.Replace(p, c.Aside+"/snap", c.Aside+"/member/snap", 1)
						}
						if got := read(p); got != want {
							t.Errorf("%s has %q, want %q", p, got, want)
						}
					}
					if _, err := os.Stat(at(c.Restored)); err == nil {
						t.Errorf("%s is left", c.Restored)
					}
				})
				if ended || t.Failed() {
					break
				}
			}
		}
	}
}
