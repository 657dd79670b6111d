package etcdclient

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestMeant: of several clusters the one counts that the inventory names, or that
// more than half of the endpoints belong to, and otherwise none.
func TestMeant(t *testing.T) {
	three := []string{"a", "b", "c"}
	for _, c := range []struct {
		name      string
		inventory string
		clusters  map[uint64][]string
		quorum    uint64 // the cluster that has one
		id        uint64
		why       string // "" means that this cluster is meant
	}{
		{"nobody answers", "", nil, 0, 0, ""},
		{"one", "", map[uint64][]string{7: {"a"}}, 0, 7, ""},
		{"most", "", map[uint64][]string{7: {"a", "c"}, 8: {"b"}}, 7, 7, ""},
		{"most, without a quorum", "", map[uint64][]string{7: {"a", "c"}, 8: {"b"}}, 8, 7, "different clusters"},
		{"as many as the other", "", map[uint64][]string{7: {"a"}, 8: {"b"}}, 7, 7, "different clusters: 7 at a, 8 at b"},
		{"the inventory's, though others are more", "0x8", map[uint64][]string{7: {"a", "c"}, 8: {"b"}}, 8, 8, ""},
		{"the inventory's, without a quorum", "8", map[uint64][]string{7: {"a", "c"}, 8: {"b"}}, 7, 8, "has no quorum"},
		{"not the inventory's", "9", map[uint64][]string{7: {"a"}}, 7, 7, "expects cluster 9, but the endpoints belong to 7"},
		{"none is the inventory's", "9", map[uint64][]string{7: {"a", "c"}, 8: {"b"}}, 7, 7, "belong to others"},
	} {
		a := &Cluster{Endpoints: three, Look: engine.Look{Cluster: engine.Cluster{ID: c.inventory}}}
		id, why := a.chooseCluster(c.clusters, func(id uint64) bool { return id == c.quorum })
		if id != c.id || (why == "") != (c.why == "") || !strings.Contains(why, c.why) {
			t.Errorf("%s: got %x, %q, want %x, %q", c.name, id, why, c.id, c.why)
		}
	}
}
