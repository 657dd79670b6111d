package undo

import (
	"fmt"
	"os"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestSuperseded has a swapped host a, whose member the old cluster on b and c no longer lists.
func TestSuperseded(t *testing.T) {
	const rollsBack, refuses, closes = "rolls back", "refuses", "has nothing to undo"
	type state struct {
		a, b, c *restoredHost
		old     *world.Cluster
	}
	keep := func(s state) { s.old.Members = append(s.old.Members, world.Member{ID: "1", Host: "a"}) }
	rejoin := func(s state) {
		s.a.point.Serving, s.a.Running = false, true
		s.a.marker.Run, s.a.owner, s.a.member = "", "old", "4"
	}
	wasDown := func(s state) { s.a.point.Serving = false }
	loseWAL := func(s state) { s.a.oldMember = "" }
	timeOut := func(s state) { *s.old = world.Cluster{Why: "no answer in time"} }
	silenceC := func(s state) { s.old.Members[1] = world.Member{ID: "3", Host: "c", Health: world.Unhealthy} }
	swapOnlyWAL := func(s state) { s.a.wal, s.a.data = s.a.data, swappedDir{live: true} }
	type changes []func(state)
	for name, c := range map[string]struct {
		changes changes
		want    string
	}{
		"removed":                   {nil, closes},
		"removed, half swapped":     {changes{swapOnlyWAL}, closes},
		"down before, and replaced": {changes{rejoin}, closes},
		"replaced, old WAL lost":    {changes{rejoin, loseWAL}, closes},
		"the restored member runs":  {changes{func(s state) { s.a.Running, s.a.owner = true, "new" }}, refuses},
		"another member is down":    {changes{silenceC}, refuses},
		"still listed":              {changes{keep}, rollsBack},
		"started empty":             {changes{func(s state) { s.old.Members[0].Revision, s.old.Members[1].Revision = 1, 1 }}, rollsBack},
		"down before, and removed":  {changes{wasDown}, closes},
		"down before, no answer":    {changes{wasDown, timeOut}, refuses},
		"a host does not answer":    {changes{func(s state) { s.c.Looked = false }}, refuses},
		"restored with the old ID":  {changes{keep, func(s state) { s.a.Running, s.a.owner = true, "old" }}, rollsBack},
		"old WAL lost":              {changes{loseWAL}, refuses},
		"no answer":                 {changes{timeOut}, refuses},
		"no answer, no owner":       {changes{timeOut, func(s state) { s.b.owner, s.c.owner = "", "" }}, refuses},
		"listed by only one":        {changes{keep, silenceC}, refuses},
		"another cluster answers":   {changes{func(s state) { s.old.ID = "new" }}, refuses},
		"the old members are down":  {changes{timeOut, loseWAL, func(s state) { s.b.Running, s.c.Failing = false, true }}, rollsBack},
		"nothing was set aside":     {changes{timeOut, loseWAL, func(s state) { s.a.data = swappedDir{live: true} }}, rollsBack},
	} {
		hosts := restoredHosts{newRestoredHost("a")}
		old := world.Cluster{Known: true, ID: "old"}
		for i, host := range []string{"b", "c"} {
			h := newRestoredHost(host)
			h.Running, h.owner, h.oldMember = true, "old", ""
			h.marker, h.data = provenance.Marker{}, swappedDir{live: true}
			hosts = append(hosts, h)
			old.Members = append(old.Members, world.Member{ID: fmt.Sprint(2 + i), Host: host, Endpoint: host, Health: world.Healthy, Revision: 10})
		}
		hosts[0].point.Revision = 10
		for _, change := range c.changes {
			change(state{&hosts[0], &hosts[1], &hosts[2], &old})
		}
		r := undoCheckResults{Replaced: true, OldRevision: 10}
		hosts.judgeOldCluster(&old, "r1", &r)
		got := rollsBack
		switch {
		case !r.Replaced:
			got = closes
		case len(r.Problems) > 0:
			got = refuses
		}
		if got != c.want {
			t.Errorf("%s: an abort %s, want: it %s", name, got, c.want)
		}
	}
}

// newBenchOfMember is newUndoBench with a genuine WAL, of the member 2 in the cluster 9.
func newBenchOfMember(t *testing.T, isMounted bool, walDir string) *undoBench {
	b := newUndoBench(t, isMounted, walDir)
	metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(2)), ClusterID: new(uint64(9))})
	b.check(err)
	b.check(os.RemoveAll(b.at(b.wal)))
	w, err := wal.Create(zap.NewNop(), b.at(b.wal), metadata)
	b.check(err)
	b.check(w.Close())
	b.args.ClusterID = "9"
	b.savePoint()
	return b
}

// TestOldMemberInEachLayout reads the old member after each rename of the swap, and of the way back from there.
func TestOldMemberInEachLayout(t *testing.T) {
	for name, layout := range snaptest.Layouts {
		for renames := 1; renames <= 4; renames++ {
			b := newBenchOfMember(t, layout.Mounted, layout.Log)
			b.swap(renames)
			read := func() (h restoredHost) {
				b.check(h.readFiles(t.Context(), b.hands.Look, "r1"))
				return h
			}
			swapped := read()
			if swapped.oldMember != "2" {
				t.Errorf("%s, %d renames: got the member %q, want 2", name, renames, swapped.oldMember)
			}
			swapped.point.ClusterID = "8"
			if got, err := swapped.readOldMember(t.Context(), b.hands.Look); got != "" || err != nil {
				t.Errorf("%s, %d renames: got %q, %v for another cluster, want no member", name, renames, got, err)
			}
			for _, rename := range swapped.renames() {
				if h := read(); h.isSetAside() && h.oldMember != "2" {
					t.Errorf("%s, %d renames, before %s is moved: got the member %q, want 2", name, renames, rename[0], h.oldMember)
				}
				b.check(os.Rename(rename[0], rename[1]))
			}
		}
	}
}
