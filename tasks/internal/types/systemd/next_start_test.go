package systemd

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
)

// A member may go back to the cluster version, but not below it.
func TestStartOfOlderBinary(t *testing.T) {
	w := &world.World{Cluster: world.Cluster{Known: true, Version: "3.6.0", Members: []world.Member{
		{Host: "a"}, {Host: "b", Version: "3.6.16"}, {Host: "c", Version: "3.6.16"},
	}}}
	for clusterVersion, refusals := range map[string]int{"3.6.0": 1, "3.5.0": 0, "": 0} {
		n := nextStart{
			clusterVersion: clusterVersion,
			Version:        "3.5.35",
		}
		if got := n.check("a", unitArgs{State: "started", KeepRelease: true}, w); len(got) != refusals {
			t.Errorf("cluster version %q: got %+v, want %d refusals", clusterVersion, got, refusals)
		}
	}
}
