package restore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestRestoreInLayouts cuts a restore short at each of its changes, in every layout, and begins
// it again. Then data and log can be read where etcd_data_swap takes them from, and nothing else
// is left.
func TestRestoreInLayouts(t *testing.T) {
	file := snaptest.Taken(t)
	for name, c := range snaptest.Layouts {
		for cut := 0; ; cut++ {
			ended := false
			t.Run(fmt.Sprintf("%s/%d", name, cut), func(t *testing.T) {
				dir := t.TempDir()
				at := func(p string) string { return filepath.Join(dir, p) }
				a := restoreArgs{
					Snapshot: file, DataDir: at(c.Restored), Name: "m1", PeerURLs: []string{snaptest.Peer}, InitialCluster: "m1=" + snaptest.Peer, Token: "new",
				}
				if err := errors.Join(os.MkdirAll(at("etcd/member"), 0o700), os.MkdirAll(at(c.Log), 0o700)); err != nil {
					t.Fatal(err)
				}
				if c.Log != "" {
					log := at(c.Log)
					a.WALDir = &log
				}
				there := len(allDirs(t, dir))
				host := &snaptest.CutOff{Host: snaptest.Here(t), Left: cut, Err: conn.ErrOutcomeUnknown}
				h := snaptest.Hands(t, engine.Cluster{DataDir: at("etcd")})
				h.Host, h.Look.Host = host, host
				attempt := func() (restoreState, restoreResults, error) {
					s, err := observeRestore(t.Context(), h.Look, a)
					if err != nil {
						t.Fatal(err)
					}
					if err := guardRestore("h", a, s, &world.World{}).Err(); err != nil {
						t.Fatal(err)
					}
					r, err := applyRestore(t.Context(), h, a, s)
					return s, r, err
				}
				before, _, err := attempt()
				ended = err == nil
				if found, _, serr := settleRestore(t.Context(), h.Look, a, before); serr != nil || found == engine.Conflict || ended != (found == engine.Done) {
					t.Fatalf("%v: settled as %q, %v", err, found, serr)
				}
				host.Left = 100
				_, r, err := attempt()
				if err != nil {
					t.Fatal(err)
				}
				if err := verifyRestore(t.Context(), h.Look, a, r); err != nil {
					t.Error(err)
				}
				data := a.DataDir
				if c.Mounted { // as etcd_data_swap does it
					data = at("moved")
					if err := errors.Join(os.Mkdir(data, 0o700), os.Symlink(a.DataDir, filepath.Join(data, "member"))); err != nil {
						t.Fatal(err)
					}
				}
				if got, err := snaptest.ReadDataDir(t.Context(), "", memberdata.Request{DataDir: data, WALDir: r.WALDir}); err != nil || got.Problem != "" || !got.LogReadable {
					t.Errorf("got %+v, %v", got, err)
				}
				want := 1
				if !pathstate.IsWithin(r.WALDir, a.DataDir) {
					want = 2
				}
				if c.Mounted {
					want++ // moved
				}
				if got := len(allDirs(t, dir)) - there; got != want {
					t.Errorf("%d new directories, want %d: %v", got, want, allDirs(t, dir))
				}
			})
			if ended || t.Failed() {
				break
			}
		}
	}
}

// allDirs returns the directories at the two upper levels below dir.
func allDirs(t *testing.T, dir string) []string {
	t.Helper()
	var all []string
	for _, pattern := range []string{"*", "etcd/*", "ssd/*"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, found...)
	}
	return all
}
