package undo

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
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/swap"
)

func newRestoredHost(name string) restoredHost {
	return restoredHost{
		Host: name, Looked: true, Masked: true, Ours: true,
		point:     provenance.RestorePoint{ClusterID: "old", Serving: true, Data: "/etcd", HadData: true, Lost: []string{"c"}},
		data:      swappedDir{path: "/etcd", run: "r1", live: true, before: true, isNew: true},
		marker:    provenance.Marker{Run: "r1", Revision: 10, ClusterID: "new"},
		oldMember: "1",
		usage:     &memberdata.Usage{HasWAL: true, Revision: 10},
	}
}

func TestUndoRule(t *testing.T) {
	for name, c := range map[string]struct {
		change      func(*restoredHost)
		refusal     string
		mayOverride bool
	}{
		"unused":           {func(*restoredHost) {}, "", true},
		"expired leases":   {func(h *restoredHost) { h.usage.Revocations, h.usage.Revision = 2, 12 }, "", true},
		"a write":          {func(h *restoredHost) { h.usage.Writes = 1 }, "b has 1 write", true},
		"a joined member":  {func(h *restoredHost) { h.usage.Writes, h.marker = 1, provenance.Marker{} }, "b has 1 write", true},
		"higher revision":  {func(h *restoredHost) { h.usage.Revision = 11 }, "from revision 10 to 11", true},
		"damaged WAL":      {func(h *restoredHost) { h.usage.Unknown = "damaged" }, "cannot be checked", true},
		"no WAL":           {func(h *restoredHost) { h.usage.HasWAL = false }, "has no WAL", true},
		"lost since":       {func(h *restoredHost) { h.Dead = true }, "b is listed as lost", true},
		"no answer":        {func(h *restoredHost) { h.Looked = false }, "b does not answer", false},
		"unreadable":       {func(h *restoredHost) { h.unread = "I/O error" }, "I/O error", false},
		"running":          {func(h *restoredHost) { h.Running = true }, "etcd runs on b", false},
		"not masked":       {func(h *restoredHost) { h.Masked = false }, "not masked", false},
		"old data is gone": {func(h *restoredHost) { h.data.before = false }, "/etcd.before-r1 is gone", false},
		"old WAL is gone":  {func(h *restoredHost) { h.point.WALDir, h.point.HadWAL = "/wal", true }, "is gone", false},
		"a later restore":  {func(h *restoredHost) { h.marker.Run = "r2" }, "another restore", false},
		"rejoined":         {func(h *restoredHost) { h.marker.Run, h.owner, h.member = "", "old", "2" }, "different members", false},
		"perhaps rejoined": {func(h *restoredHost) { h.marker.Run, h.owner, h.member, h.oldMember = "", "old", "2", "" }, "different members", false},
		"started empty":    {func(h *restoredHost) { h.marker.Run, h.owner, h.member = "", "old", "1" }, "", true},
	} {
		hosts := restoredHosts{newRestoredHost("a"), newRestoredHost("b"), {Host: "c", Dead: true}}
		c.change(&hosts[1])
		got := ""
		for _, check := range hosts.mayUndo(false).Checks {
			if !check.Holds {
				got += check.Text + "; "
			}
		}
		if (got == "") != (c.refusal == "") || !strings.Contains(got, c.refusal) {
			t.Errorf("%s: got %q, want %q", name, got, c.refusal)
		}
		if err := hosts.mayUndo(true).Err(); (err == nil) != c.mayOverride {
			t.Errorf("%s, with consent: got %v, want allowed = %v", name, err, c.mayOverride)
		}
	}
}

func TestHasFormed(t *testing.T) {
	for name, change := range map[string]func(*world.Cluster){
		"formed":      func(*world.Cluster) {},
		"old cluster": func(c *world.Cluster) { c.ID = "old" },
		"member down": func(c *world.Cluster) { c.Members[0].Health = world.Unhealthy },
		"learner":     func(c *world.Cluster) { c.Members[0].Learner = true },
		"quarantine":  func(c *world.Cluster) { c.Members[0].ClientURLs = []string{"http://a:23790"} },
	} {
		urls := []string{"http://a:2379"}
		c := world.Cluster{Known: true, ID: "new", Members: []world.Member{{Health: world.Healthy, ClientURLs: urls}}}
		change(&c)
		got := restoredHosts{newRestoredHost("a")}.hasFormed(&c, urls)
		if got != (name == "formed") {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// undoBench is a host with a restore point. Its unit does not exist.
type undoBench struct {
	t     *testing.T
	dir   string
	host  *snaptest.CutOff
	hands engine.Hands
	args  pointArgs
	wal   string
}

func newUndoBench(t *testing.T, isMounted bool, wal string) *undoBench {
	b := &undoBench{t: t, dir: t.TempDir(), wal: "etcd/member/wal"}
	b.host = &snaptest.CutOff{Host: snaptest.Here(t), State: conn.Unit{ActiveState: "inactive", LoadState: "masked"}, Left: 100, Err: conn.ErrOutcomeUnknown}
	if isMounted {
		b.host.Mount = b.at("etcd")
	}
	if wal != "" {
		b.wal, b.args.WALDir = wal, new(b.at(wal))
	}
	b.hands = snaptest.Hands(t, engine.Cluster{DataDir: b.at("etcd"), Unit: "etcdplay-test.service", Members: []string{b.host.Name()}})
	b.hands.Host, b.hands.Look.Host, b.hands.RunID = b.host, b.host, "r1"
	b.hands.At = func(context.Context, string) (conn.Reader, error) { return b.host, nil }
	b.put(b.at("etcd/member/snap/db"), "old data")
	b.put(b.at(b.wal+"/0.wal"), "old WAL")
	b.savePoint()
	return b
}

func (b *undoBench) savePoint() {
	s, err := observePoint(b.t.Context(), b.hands.Look, b.args)
	b.check(err)
	b.check(writePrivately(b.t.Context(), b.host, provenance.PointPath(b.at("etcd"), "r1"), s.now))
}

func (b *undoBench) at(p string) string { return filepath.Join(b.dir, p) }

func (b *undoBench) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *undoBench) put(file, content string) {
	b.check(errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600)))
}

// swap restores the host, but makes only so many renames.
func (b *undoBench) swap(renames int) {
	restored := b.at("etcd.restored-r1")
	if b.host.Mount != "" {
		restored = b.at("etcd/member.restored-r1")
	}
	b.put(restored+"/"+provenance.MarkerName, `{"format":1,"run":"r1"}`)
	b.put(layout.RestoredLog(b.at("etcd"), restored, b.at(b.wal), "r1")+"/0.wal", "new WAL")
	args := map[string]cty.Value{
		"restored": cty.StringVal(restored), "aside": cty.StringVal(b.at("etcd.before-r1")), "initial_cluster": cty.StringVal("m1=" + snaptest.LoopbackPeer),
	}
	if b.args.WALDir != nil {
		args["wal_dir"] = cty.StringVal(*b.args.WALDir)
	}
	b.host.Left = renames
	_, err := snaptest.ApplyTask(b.t, swap.Type(), b.hands, args)
	if !errors.Is(err, conn.ErrOutcomeUnknown) {
		b.check(err)
	}
}

// undo goes back, and loses the connection after each rename.
func (b *undoBench) undo() undoResults {
	ctx, a := b.t.Context(), undoArgs{Run: "r1"}
	for range 4 {
		s, err := a.observeHost(ctx, b.hands.Look)
		b.check(err)
		if why := s.own.findObstacle(); why != "" {
			b.t.Fatal(why)
		}
		if verifyUndo(ctx, b.hands.Look, a, s.Results) == nil {
			b.t.Fatal("the way back was verified before its end")
		}
		b.host.Left = 1
		_, lost := applyUndo(ctx, b.hands, a, s)
		found, r, err := settleUndo(ctx, b.hands.Look, a, s)
		b.check(err)
		if lost == nil && found == engine.Done {
			b.check(verifyUndo(ctx, b.hands.Look, a, r))
			return r
		}
		if lost == nil || found != engine.Partial {
			b.t.Fatalf("got %v, settled as %q", lost, found)
		}
	}
	b.t.Fatal("the way back does not end")
	return undoResults{}
}

// TestUndoFromEachRename goes back from each rename of a swap, in every layout.
func TestUndoFromEachRename(t *testing.T) {
	for name, layout := range snaptest.Layouts {
		for renames := range 5 {
			t.Run(fmt.Sprintf("%s/%d", name, renames), func(t *testing.T) {
				b := newUndoBench(t, layout.Mounted, layout.Log)
				b.swap(renames)
				r := b.undo()
				files := map[string]string{b.at("etcd/member/snap/db"): "old data", b.at(b.wal + "/0.wal"): "old WAL", *r.KeptData + "/" + provenance.MarkerName: "r1"}
				if strings.HasSuffix(layout.AsideOfLogs, ".old") {
					files[*r.KeptWAL+"/0.wal"] = "new WAL"
				}
				for file, want := range files {
					if got, err := os.ReadFile(file); !strings.Contains(string(got), want) {
						t.Errorf("%s: got %q, %v, want %q", file, got, err, want)
					}
				}
			})
		}
	}
}

func TestUndoIsGuarded(t *testing.T) {
	b := newUndoBench(t, false, "")
	b.swap(2)
	a := undoArgs{Run: "r1"}
	s, err := observeUndo(t.Context(), b.hands.Look, a)
	b.check(err)
	err = guardUndo("", a, s, nil).Err()
	if err == nil || !strings.Contains(err.Error(), "cannot be checked for writes") {
		t.Errorf("got %v, want a refusal because of the unreadable WAL", err)
	}
	b.check(os.Chmod(provenance.PointPath(b.at("etcd"), "r1"), 0o666))
	_, err = observeUndo(t.Context(), b.hands.Look, a)
	if err == nil || !strings.Contains(err.Error(), "another user") {
		t.Errorf("got %v, want a refusal of the restore point", err)
	}
}

func TestRestorePointConforms(t *testing.T) {
	b := newUndoBench(t, false, "")
	b.check(os.Remove(provenance.PointPath(b.at("etcd"), "r1")))
	enginetest.Run(t, PointType(), enginetest.Case{
		Host: b.host, Cluster: b.hands.Cluster, Args: map[string]cty.Value{"cluster_id": cty.StringVal("1f")},
		Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, b.dir) },
	})
}

// A swap is refused if the path for the old data is taken. The way back must not mistake that directory for the old data.
func TestUndoRefusesTwoOldDirectories(t *testing.T) {
	for _, taken := range []string{"etcd.before-r1", "wal.before-r1"} {
		b := newUndoBench(t, false, "wal")
		b.swap(0)
		b.check(os.Mkdir(b.at(taken), 0o700))
		a := undoArgs{Run: "r1", EvenIfWritten: true}
		s, err := observeUndo(t.Context(), b.hands.Look, a)
		b.check(err)
		err = guardUndo("", a, s, nil).Err()
		if err == nil || !strings.Contains(err.Error(), taken+" both exist") {
			t.Errorf("%s: got %v, want a refusal that names both directories", taken, err)
		}
	}
}
