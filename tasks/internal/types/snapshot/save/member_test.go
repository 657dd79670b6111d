package save

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
)

// TestPreferred gives the members of clusters, by host a, b and c, and the order in
// which a snapshot is tried to be taken of them.
func TestPreferred(t *testing.T) {
	healthy := func(host string) world.Member {
		return world.Member{ID: host, Host: host, Health: world.Healthy, Revision: 9}
	}
	behind := func(host string, revision int64) world.Member {
		return world.Member{ID: host, Host: host, Health: world.Unhealthy, Revision: revision}
	}
	full := healthy("a")
	corrupt := healthy("corrupt")
	corrupt.Host = "a"
	alarms := []world.Alarm{{Member: "a", Kind: world.NoSpace}, {Member: "corrupt", Kind: world.Corrupt}}
	learner := healthy("b")
	learner.Learner = true
	for _, tc := range []struct {
		name    string
		leader  string
		members []world.Member
		want    string
	}{
		{"all healthy", "a", []world.Member{healthy("a"), healthy("b"), healthy("c")}, "a b c"},
		{"the first down", "b", []world.Member{behind("a", 0), healthy("b"), healthy("c")}, "c b a"},
		{"the first behind", "c", []world.Member{behind("a", 5), healthy("b"), healthy("c")}, "b c a"},
		{"the first full", "c", []world.Member{full, healthy("b"), healthy("c")}, "a b c"},
		{"the first corrupt", "c", []world.Member{corrupt, healthy("b"), healthy("c")}, "b c a"},
		{"a learner", "c", []world.Member{behind("a", 0), learner, healthy("c")}, "c b a"},
		{"no quorum", "", []world.Member{behind("a", 5), behind("b", 0), behind("c", 7)}, "c a b"},
		{"nobody answers", "", nil, "a b c"},
	} {
		var got []string
		for _, c := range rankHosts([]string{"a", "b", "c"}, world.Cluster{Known: true, Leader: tc.leader, Members: tc.members, Alarms: alarms}) {
			got = append(got, c.Host)
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%s: got %v, want %s", tc.name, got, tc.want)
		}
	}
	foreign := world.Cluster{Members: []world.Member{healthy("b")}, Why: "another cluster"}
	if got := rankHosts([]string{"a", "b"}, foreign)[0]; got.Host != "a" || got.Healthy {
		t.Errorf("members of another cluster count: %+v", got)
	}
}
