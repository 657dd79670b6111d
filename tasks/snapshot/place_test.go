package snapshot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/datadir"
)

// cutOff is a host with a mount point, which after some changes makes no more of them.
type cutOff struct {
	quiet
	mount string
	left  int   // changes that are still made
	err   error // of those that are not
}

func (h *cutOff) Stat(ctx context.Context, path string) (conn.Info, error) {
	i, err := h.Host.Stat(ctx, path)
	i.Mount = i.Mount || path == h.mount
	return i, err
}

func (h *cutOff) Rename(ctx context.Context, from, to string) error {
	if from == h.mount || to == h.mount {
		return fmt.Errorf("%s: %w", from, syscall.EBUSY)
	}
	if h.left--; h.left == -1 || h.left < 0 && errors.Is(h.err, conn.ErrOutcomeUnknown) {
		return h.err
	}
	return h.Host.Rename(ctx, from, to)
}

func (h *cutOff) Remove(ctx context.Context, path string, recursive bool) error {
	if h.left--; h.left < 0 {
		return h.err
	}
	return h.Host.Remove(ctx, path, recursive)
}

// layouts are the ways in which a member's data and log lie on disks, below a directory:
// the log directory, the restored data, and where data and log are kept afterwards.
var layouts = map[string]struct {
	mounted                           bool
	log, restored, aside, asideOfLogs string
}{
	"all in one":                   {false, "", "etcd.new", "etcd.old", "etcd.old/member/wal"},
	"log elsewhere":                {false, "ssd/log", "etcd.new", "etcd.old", "ssd/log.old"},
	"log in the data directory":    {false, "etcd/log", "etcd.new", "etcd.old", "etcd.old/log"},
	"mounted":                      {true, "", "etcd/member.new", "etcd/member.old", "etcd/member.old/wal"},
	"mounted, log elsewhere":       {true, "ssd/log", "etcd/member.new", "etcd/member.old", "ssd/log.old"},
	"mounted, log beside the data": {true, "etcd/log", "etcd/member.new", "etcd/member.old", "etcd/log.old"},
}

// TestSwapIsWhole cuts a swap short at each of its changes, in every layout. If the change is
// refused, nothing is left of the swap. If nobody knows whether it was made, the next attempt
// completes it. In the end both data and log are the restored ones, and the old ones are kept.
func TestSwapIsWhole(t *testing.T) {
	for name, c := range layouts {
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
						"restored": text(at(c.restored)), "aside": text(at("etcd.old")), "data_dir": text(at("etcd")), "initial_cluster": text("m1=" + peer),
					}
					log, newLog, marked := "etcd/member/wal", restoredLog(at("etcd"), at(c.restored), "", "r1"), ""
					if c.log != "" {
						log, marked = c.log, at(c.log)
						args["wal_dir"] = text(marked)
						newLog = restoredLog(at("etcd"), at(c.restored), marked, "r1")
					}
					put("etcd/member/snap/db", "old data")
					put(log+"/0.wal", "old log")
					newData := "/member/snap/db"
					if c.mounted {
						newData = "/snap/db"
					}
					put(c.restored+newData, "new data")
					put(strings.TrimPrefix(newLog, dir)+"/0.wal", "new log")
					put(c.restored+"/"+MarkerName, fmt.Sprintf(`{"format":1,"run":"r1","sum":"s","token":"t","initial_cluster":"m1=%s","wal_dir":%q}`, peer, marked))

					h := &cutOff{quiet: quiet{here(t), conn.Unit{ActiveState: "inactive", LoadState: "masked"}}, left: cut, err: cause}
					if c.mounted {
						h.mount = at("etcd")
					}
					l := hands(t, engine.Cluster{DataDir: at("etcd"), Unit: "etcd.service", Members: []string{"h"}}).Look
					l.Host, l.RunID = h, "r1"
					l.At = func(context.Context, string) (conn.Reader, error) { return h, nil }
					given := enginetest.Args(Swap(), args)
					attempt := func() (engine.State, error) {
						s, err := Swap().Observe(t.Context(), l, given)
						if err != nil {
							t.Fatal(err)
						}
						if err := Swap().Guard("h", given, s, &world.World{}).Err(); err != nil {
							t.Fatal(err)
						}
						_, err = Swap().Apply(t.Context(), engine.Hands{Look: l, Host: h}, given, s)
						return s, err
					}
					before, err := attempt()
					ended = err == nil
					found, _, serr := Swap().Settle(t.Context(), l, given, before)
					switch {
					case serr != nil || ended != (found == engine.Done) || found == engine.Conflict:
						t.Fatalf("%v: settled as %q, %v", err, found, serr)
					case !ended && cause != conn.ErrOutcomeUnknown && found == engine.NotDone && (read("etcd/member/snap/db") != "old data" || read(log+"/0.wal") != "old log"):
						t.Errorf("%v: only a part was undone", err)
					}
					h.left = 100
					if _, err := attempt(); err != nil {
						t.Fatal(err)
					}
					s, err := Swap().Observe(t.Context(), l, given)
					if err != nil {
						t.Fatal(err)
					}
					planned, results := Swap().Plan(engine.Planning{World: &world.World{}, Observed: true, Cluster: l.Cluster, RunID: "r1"}, given, s)
					if planned.Needed {
						t.Errorf("once more: %+v", planned)
					}
					if err := Swap().Verify(t.Context(), l, given, results); err != nil {
						t.Error(err)
					}
					for p, want := range map[string]string{
						"etcd/member/snap/db": "new data", log + "/0.wal": "new log",
						c.aside + "/snap/db": "old data", c.asideOfLogs + "/0.wal": "old log",
					} {
						if !c.mounted {
							p = strings.Replace(p, c.aside+"/snap", c.aside+"/member/snap", 1)
						}
						if got := read(p); got != want {
							t.Errorf("%s has %q, want %q", p, got, want)
						}
					}
					if _, err := os.Stat(at(c.restored)); err == nil {
						t.Errorf("%s is left", c.restored)
					}
				})
				if ended || t.Failed() {
					break
				}
			}
		}
	}
}

// TestRestoreInLayouts cuts a restore short at each of its changes, in every layout, and begins
// it again. Then data and log can be read where etcd_data_swap takes them from, and nothing else
// is left.
func TestRestoreInLayouts(t *testing.T) {
	file := taken(t)
	for name, c := range layouts {
		for cut := 0; ; cut++ {
			ended := false
			t.Run(fmt.Sprintf("%s/%d", name, cut), func(t *testing.T) {
				dir := t.TempDir()
				at := func(p string) string { return filepath.Join(dir, p) }
				a := restoreArgs{
					Snapshot: file, DataDir: at(c.restored), Name: "m1", PeerURLs: []string{peer}, InitialCluster: "m1=" + peer, Token: "new",
				}
				if err := errors.Join(os.MkdirAll(at("etcd/member"), 0o700), os.MkdirAll(at(c.log), 0o700)); err != nil {
					t.Fatal(err)
				}
				if c.log != "" {
					log := at(c.log)
					a.WALDir = &log
				}
				there := len(allDirs(t, dir))
				host := &cutOff{quiet: quiet{Host: here(t)}, left: cut, err: conn.ErrOutcomeUnknown}
				h := hands(t, engine.Cluster{DataDir: at("etcd")})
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
				host.left = 100
				_, r, err := attempt()
				if err != nil {
					t.Fatal(err)
				}
				if err := verifyRestore(t.Context(), h.Look, a, r); err != nil {
					t.Error(err)
				}
				data := a.DataDir
				if c.mounted { // as etcd_data_swap does it
					data = at("moved")
					if err := errors.Join(os.Mkdir(data, 0o700), os.Symlink(a.DataDir, filepath.Join(data, "member"))); err != nil {
						t.Fatal(err)
					}
				}
				if got, err := readDataDir(t.Context(), "", datadir.Request{DataDir: data, WALDir: r.WALDir}); err != nil || got.Problem != "" || !got.LogReadable {
					t.Errorf("got %+v, %v", got, err)
				}
				want := 1
				if !isWithin(r.WALDir, a.DataDir) {
					want = 2
				}
				if c.mounted {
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
