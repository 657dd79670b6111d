package undo

import (
	"os"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/snaptest"
)

func TestSuperseded(t *testing.T) {
	const rollsBack, refuses, closes = "rolls back", "refuses", "has nothing to undo"
	rejoin := func(h *restoredHost, _ *world.Cluster) {
		h.point.Serving, h.Running = false, true
		h.marker.Run, h.owner, h.member = "", "old", "2"
	}
	for name, c := range map[string]struct {
		change func(*restoredHost, *world.Cluster)
		want   string
	}{
		"removed":                    {func(*restoredHost, *world.Cluster) {}, closes},
		"down before, and replaced":  {rejoin, closes},
		"the restored member runs":   {func(h *restoredHost, _ *world.Cluster) { h.Running, h.owner = true, "new" }, refuses},
		"another member is down":     {func(_ *restoredHost, c *world.Cluster) { c.Members[0].Health = world.Unhealthy }, refuses},
		"still listed":               {func(_ *restoredHost, c *world.Cluster) { c.Members[0].ID = "1" }, rollsBack},
		"another cluster":            {func(_ *restoredHost, c *world.Cluster) { c.ID = "new" }, rollsBack},
		"started empty":              {func(_ *restoredHost, c *world.Cluster) { c.Members[0].Revision = 1 }, rollsBack},
		"removed before the restore": {func(h *restoredHost, _ *world.Cluster) { h.point.Serving = false }, rollsBack},
		"nothing was set aside":      {func(h *restoredHost, _ *world.Cluster) { h.oldMember = "" }, rollsBack},
	} {
		hosts := restoredHosts{newRestoredHost("a")}
		old := world.Cluster{Known: true, ID: "old", Members: []world.Member{{ID: "2", Health: world.Healthy, Revision: 10}}}
		c.change(&hosts[0], &old)
		got := refuses
		if len(hosts.listSuperseded(&old, 10)) == 0 {
			got = rollsBack
		} else if hosts.isOnlyOldClusterLeft(&old) {
			got = closes
		}
		if got != c.want {
			t.Errorf("%s: an abort %s, want: it %s", name, got, c.want)
		}
	}
}

func TestOldMemberInEachLayout(t *testing.T) {
	for name, layout := range snaptest.Layouts {
		b := newUndoBench(t, layout.Mounted, layout.Log)
		metadata, err := proto.Marshal(&etcdserverpb.Metadata{NodeID: new(uint64(2)), ClusterID: new(uint64(9))})
		b.check(err)
		b.check(os.RemoveAll(b.at(b.wal)))
		w, err := wal.Create(zap.NewNop(), b.at(b.wal), metadata)
		b.check(err)
		b.check(w.Close())
		b.swap(4)

		var h restoredHost
		b.check(h.readFiles(t.Context(), b.hands.Look, "r1"))
		for cluster, want := range map[string]string{"9": "2", "8": ""} {
			h.point.ClusterID = cluster
			if got, err := h.readOldMember(t.Context(), b.hands.Look); got != want || err != nil {
				t.Errorf("%s, old cluster %s: got %q, %v, want %q", name, cluster, got, err, want)
			}
		}
	}
}
