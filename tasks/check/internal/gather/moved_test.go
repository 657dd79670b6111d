package gather

import (
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// TestFindMove: an etcd on a spare host is taken for the cluster only if a run or the inventory's ID says so.
func TestFindMove(t *testing.T) {
	serving := []facts.Stray{{Host: "x", ClusterID: "c1", Serves: true}}
	left := func(peers ...string) []facts.Run { return []facts.Run{{ClusterID: "c1", PeerURLs: peers}} }
	for name, c := range map[string]struct {
		id     string
		strays []facts.Stray
		runs   []facts.Run
		want   string
	}{
		"a stray":                     {strays: serving, want: "[] false"},
		"a stray with another ID":     {id: "c2", strays: serving, want: "[] false"},
		"the ID, without a quorum":    {id: "c1", strays: []facts.Stray{{Host: "x", ClusterID: "c1"}}, want: "[] false"},
		"the ID":                      {id: "c1", strays: serving, want: "[x] false"},
		"a run has moved all":         {runs: left("x", "y"), want: "[x y] true"},
		"a run has moved most":        {runs: left("a", "x", "y"), want: "[x y] false"},
		"a run has moved few":         {runs: left("a", "b", "x"), want: "[] false"},
		"a run on the cluster before": {id: "c2", runs: left("x", "y"), want: "[] false"},
	} {
		cluster := engine.Cluster{ID: c.id, Members: []string{"a", "b"}, PeerURLs: map[string][]string{"a": {"a"}, "b": {"b"}, "x": {"x"}, "y": {"y"}}}
		m := findMove(&facts.Facts{Client: cluster, Strays: c.strays}, []engine.HostSpec{{Name: "x"}, {Name: "y"}}, c.runs)
		if got := fmt.Sprint(m.Hosts, m.IsWhole); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
