package systemd

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

func putFile(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o700)); err != nil {
		t.Fatal(err)
	}
}

// newRisk returns the assessed risk of a member on this machine whose WAL is outside its data directory.
func newRisk(t *testing.T, others world.Health) (*overwriteRisk, engine.Hands) {
	dirs := rawformat.Dirs{Data: filepath.Join(t.TempDir(), "the data"), WAL: t.TempDir()}
	putFile(t, dirs.Data+"/member/snap/db", "keys")
	putFile(t, dirs.WAL+"/0-0.wal", "entries")
	putFile(t, dirs.WAL+"/0.tmp", "reserved")
	host, err := local.Dial("a")
	if err != nil {
		t.Fatal(err)
	}
	h := engine.Hands{Host: host, Look: engine.Look{Host: host, Kept: &engine.Kept{}, Say: t.Logf}}
	lineage.NoteSurvey(h.Kept, world.Cluster{Known: true, Members: []world.Member{{Host: "a"}, {Host: "b", Health: others}, {Host: "c", Health: others}}})
	r := &overwriteRisk{host: host, copy: placeCopy(dirs, conn.Info{}, "run1"), assessed: true}
	if err := r.copy.measure(t.Context(), host); err != nil || r.copy.size != 11 {
		t.Fatalf("got %d bytes, %v; want 11", r.copy.size, err)
	}
	return r, h
}

func TestWhenDataIsCopied(t *testing.T) {
	for name, c := range map[string]struct {
		history                lineage.Relation
		others                 world.Health
		obstacle               string
		allowed, copies, fails bool
	}{
		"not known":             {others: world.Healthy, copies: true},
		"diverged":              {history: lineage.Diverged, others: world.Healthy, allowed: true, fails: true},
		"only behind":           {history: lineage.Prefix, others: world.Healthy},
		"no quorum":             {others: world.Unhealthy},
		"no quorum and no room": {others: world.Unhealthy, obstacle: "full"},
		"no room":               {others: world.Healthy, obstacle: "full", fails: true},
		"no room, but allowed":  {others: world.Healthy, obstacle: "full", allowed: true},
		"room, and allowed":     {others: world.Healthy, allowed: true, copies: true},
	} {
		r, h := newRisk(t, c.others)
		r.history.Relation, r.obstacle = c.history, c.obstacle
		got, err := r.keepCopy(t.Context(), h, unitArgs{AllowNoCopy: c.allowed})
		_, missing := os.Stat(r.copy.path + "/member/wal/0-0.wal")
		if (err != nil) != c.fails || (got != "") != c.copies || (missing == nil) != c.copies {
			t.Errorf("%s: got %q, %v, and on disk %v", name, got, err, missing)
		}
	}
}

func TestCopyIsMadeOnce(t *testing.T) {
	r, h := newRisk(t, world.Healthy)
	first, later := r.copy, placeCopy(r.copy.of, conn.Info{}, "run2")
	findAsLater := func() string {
		if err := later.measure(t.Context(), h.Host); err != nil {
			t.Fatal(err)
		}
		return later.findExisting(t.Context(), h.Host)
	}
	putFile(t, first.path+"/partial/snap/db", "ke") // as a power cut leaves it
	if got := first.findExisting(t.Context(), h.Host); got != "" {
		t.Errorf("the incomplete copy %s counts", got)
	}
	if err := first.write(t.Context(), h.Host); err != nil {
		t.Fatal(err)
	}
	if got := findAsLater(); got != first.path {
		t.Errorf("for the same data: got %q, want %q", got, first.path)
	}
	putFile(t, first.of.Data+"/member/snap/db", "the leader's keys")
	if got := findAsLater(); got != "" {
		t.Errorf("for other data: got %q, want none", got)
	}
	if err := first.write(t.Context(), h.Host); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(first.path + "/member/snap/db"); string(got) != "keys" {
		t.Errorf("after a second attempt: got %q, %v; want the first copy", got, err)
	}
}

func TestCopyFollowsNoLink(t *testing.T) {
	r, h := newRisk(t, world.Healthy)
	if err := os.Symlink(t.TempDir(), r.copy.path); err != nil {
		t.Fatal(err)
	}
	if got, err := r.keepCopy(t.Context(), h, unitArgs{}); err == nil {
		t.Errorf("got %q, want an error", got)
	}
}

// TestSpoiledCopyIsDropped has a cp that fails, and one during which the original changes.
func TestSpoiledCopyIsDropped(t *testing.T) {
	for cp, want := range map[string]int{"exit 1": 1, `echo more >>"$2"`: 3} {
		r, h := newRisk(t, world.Healthy)
		bin := t.TempDir()
		putFile(t, bin+"/cp", "#!/bin/sh\n"+cp)
		got, err := h.Host.Run(t.Context(), conn.Command{
			Argv: []string{"sh", "-c", `PATH=$0:$PATH;` + copyScript, bin, r.copy.of.Data, r.copy.of.WAL, r.copy.path, "stamp"},
		})
		left, _ := os.ReadDir(r.copy.path) // a missing directory has nothing either
		if err != nil || got.ExitCode != want || len(left) > 0 {
			t.Errorf("%s: got exit code %d, %v, and the files %v; want %d and none", cp, got.ExitCode, err, left, want)
		}
	}
}

func TestRoomForSnapshot(t *testing.T) {
	cluster := &world.Cluster{Members: []world.Member{{Size: 2e9}, {Size: 1e9}}}
	for free, fits := range map[int64]bool{4e9: true, 3e9: false, 2e9: false} {
		c := dataCopy{size: 1e9, free: free}
		if why := c.whyNoRoom(cluster); (why == "") != fits {
			t.Errorf("with %d bytes free: got %q", free, why)
		}
	}
}

func TestCopyStaysOnTheDisk(t *testing.T) {
	for info, want := range map[conn.Info]string{
		{}:                     "/srv/kv.before-start-r",
		{Mount: true}:          "/srv/kv/member.before-start-r",
		{Mode: os.ModeSymlink}: "/srv/kv/member.before-start-r",
	} {
		if got := placeCopy(rawformat.Dirs{Data: "/srv/kv"}, info, "r").path; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
