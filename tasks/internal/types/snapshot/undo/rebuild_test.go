package undo

import (
	"context"
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// filledHost has plenty of space, apart from one directory.
type filledHost struct {
	conn.Host
	dir  string
	free uint64
}

func (h filledHost) FreeBytes(_ context.Context, dir string) (uint64, error) {
	if dir == h.dir {
		return h.free, nil
	}
	return math.MaxInt64, nil
}

func TestRebuildNeedsSpace(t *testing.T) {
	dir := t.TempDir()
	before := filepath.Join(dir, "etcd.before-r1")
	etcd := snaptest.Start(t, before, nil)
	etcd.Fill(t, 3)
	etcd.Stop()
	old := snaptest.ObserveData(t, before)
	needed := 2*uint64(old.Size) + 2*snapfile.WALSpace
	h := newRestoredHost("a")
	h.data.path, h.usage.ClientURLs = filepath.Join(dir, "etcd"), []string{"http://a:2379"}
	for name, c := range map[string]struct {
		dir                      string
		free                     uint64
		keepsRevision, isRefused bool
	}{
		"just enough":         {dir, needed, false, false},
		"full beside it":      {dir, needed - 1, false, true},
		"full within it":      {filepath.Join(before, "member"), needed - 1, false, true},
		"full, as it advises": {dir, 0, true, false},
	} {
		l := snaptest.Hands(t, engine.Cluster{DataDir: h.data.path}).Look
		l.RunID = "r1"
		l.At = func(context.Context, string) (conn.Reader, error) {
			return filledHost{snaptest.Here(t), c.dir, c.free}, nil
		}
		r := undoCheckResults{OldClusterID: old.Cluster}
		a := undoCheckArgs{Run: "r1", Lost: []string{"b", "c"}, KeepRevision: c.keepsRevision}
		if err := (restoredHosts{h}).chooseRebuild(t.Context(), l, a, &r); err != nil {
			t.Fatal(err)
		}
		isRefused := len(r.Problems) == 1 && strings.Contains(r.Problems[0], "on a, which has")
		if isRebuilt := r.RebuiltFrom == "a"; isRefused != c.isRefused || isRebuilt == (c.isRefused || c.keepsRevision) {
			t.Errorf("%s: got %+v", name, r)
		}
		const want = "--var run=r1 --var lost=b,c --var keep_revision=true`"
		if c.isRefused && !strings.Contains(r.Instead, want) {
			t.Errorf("%s: got %q, want %q", name, r.Instead, want)
		}
	}
}

// A CORRUPT alarm says that the members' data differs. The rebuild must not give all members the wrong version.
func TestRebuildPassesOverCorruptMember(t *testing.T) {
	const own, other, unknown = "own", "other", "unknown"
	for name, c := range map[string]struct {
		named []string // by the alarm in each host's data; "" if it has none
		want  string
	}{
		"the most recent member":   {[]string{other, own}, "a"},
		"another member":           {[]string{other, other}, "b"},
		"and the other one lags":   {[]string{"", own}, ""},
		"etcd does not know which": {[]string{unknown, unknown}, ""},
		"the only member":          {[]string{own}, "a"},
	} {
		t.Run(name, func(t *testing.T) {
			l := snaptest.Hands(t, engine.Cluster{}).Look
			l.RunID, l.At = "r1", func(context.Context, string) (conn.Reader, error) { return snaptest.Here(t), nil }
			var copies []oldCopy
			for i, named := range c.named {
				h := newRestoredHost(string(rune('a' + i)))
				h.data.path = filepath.Join(t.TempDir(), "etcd")
				etcd := snaptest.Start(t, h.data.as("before"), nil)
				etcd.Fill(t, 1+5*i)
				if named != "" {
					id := map[string]uint64{own: uint64(etcd.Etcd.Server.MemberID()), other: 7}[named]
					alarm := &etcdserverpb.AlarmRequest{Action: etcdserverpb.AlarmRequest_ACTIVATE, MemberID: id, Alarm: etcdserverpb.AlarmType_CORRUPT}
					if _, err := etcd.Etcd.Server.Alarm(snaptest.Within(t, 30*time.Second), alarm); err != nil {
						t.Fatal(err)
					}
				}
				etcd.Stop()
				l.Cluster.DataDir = h.data.path
				copies = append(copies, h.readOldCopy(t.Context(), l))
				if err := copies[i].err; err != nil {
					t.Fatal(err)
				}
			}
			got := ""
			if source := chooseSource(copies); source != nil {
				got = source.host
			}
			why, _ := undoCheckArgs{Run: "r1"}.findRebuildObstacle(copies)
			if got != c.want || strings.Contains(why, "CORRUPT") != (c.want == "") {
				t.Errorf("got %q and the obstacle %q, want %q", got, why, c.want)
			}
		})
	}
}
