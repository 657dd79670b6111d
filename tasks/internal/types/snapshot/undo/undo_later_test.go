package undo

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
)

func TestLaterChange(t *testing.T) {
	type scene struct {
		host      restoredHost
		inventory engine.Cluster
		live      world.Cluster
		lost      []string
	}
	for name, c := range map[string]struct {
		job  func(*scene)
		want string
	}{
		"none":            {func(*scene) {}, ""},
		"a patch release": {func(s *scene) { s.live.Members[0].Version = "3.5.30" }, ""},
		"a lost host":     {func(s *scene) { s.lost = []string{"b"} }, ""},
		"purge":           {func(s *scene) { s.host.point = provenance.RestorePoint{} }, ""},
		"an older point":  {func(s *scene) { s.host.point.PeerURLs = nil }, ""},
		"upgrade":         {func(s *scene) { s.live.Members[0].Version = "3.6.1" }, "from 3.5.1 to 3.6.1"},
		"move-data":       {func(s *scene) { s.host.point, s.inventory.DataDir = provenance.RestorePoint{}, "/ssd" }, "was moved"},
		"enable-tls":      {func(s *scene) { s.inventory.PeerURLs["a"] = []string{"https://a"} }, "peer URLs"},
		"remove-member":   {func(s *scene) { s.inventory.Members = []string{"a"} }, "the members"},
		"scale":           {func(s *scene) { s.live.Members = append(s.live.Members, world.Member{Host: "d"}) }, "the members"},
	} {
		s := scene{
			host:      newRestoredHost("a"),
			inventory: engine.Cluster{DataDir: "/etcd", Members: []string{"a", "b"}, PeerURLs: map[string][]string{"a": {"http://a"}, "b": {"http://b"}}},
			live:      world.Cluster{ID: "new", Members: []world.Member{{Host: "a", Version: "3.5.1"}}},
		}
		s.host.marker.Path, s.host.point.Version, s.host.point.PeerURLs = "/etcd.restored-r1", "3.5.1", listPeerURLs(s.inventory, nil)
		c.job(&s)
		got := restoredHosts{s.host}.findLaterChange(s.inventory, &s.live, undoCheckArgs{Run: "r1", Lost: s.lost})
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("after %s: got %q, want %q", name, got, c.want)
		}
	}
}
