package etcdclient

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// A member can run on the data of another cluster, on a host that was used before or
// with a copied data directory. Its endpoint then answers for that other cluster. Such
// an answer must not be taken for the right cluster's, nor prevent the replacement of
// the member.

// chooseCluster chooses the right cluster from those that the endpoints belong to:
// the one with the inventory's cluster ID or, without that, the one to which more than
// half of the endpoints belong. clusters is the endpoints by cluster ID. If there are
// several clusters, the chosen one needs a quorum, which hasQuorum reports; without one,
// another cluster may have been restored in its place. problem says why no cluster can be
// chosen; id is then any of them, or 0 without clusters.
func (a *Cluster) chooseCluster(clusters map[uint64][]string, hasQuorum func(id uint64) bool) (id uint64, problem string) {
	var seen []string
	for other, endpoints := range clusters {
		seen = append(seen, memberlist.HexID(other)+" at "+strings.Join(slices.Sorted(slices.Values(endpoints)), " and "))
		if len(endpoints) > len(clusters[id]) || (len(endpoints) == len(clusters[id]) && other < id) {
			id = other
		}
	}
	slices.Sort(seen)
	want, err := strconv.ParseUint(strings.TrimPrefix(a.Look.Cluster.ID, "0x"), 16, 64)
	wantedAnswers := a.Look.Cluster.ID != "" && len(clusters[want]) > 0
	switch {
	case len(clusters) == 0:
		return 0, ""
	case wantedAnswers && err == nil && (len(clusters) == 1 || hasQuorum(want)):
		return want, ""
	case wantedAnswers:
		return want, fmt.Sprintf("the endpoints belong to different clusters, and the inventory's cluster %s has no quorum: %s", memberlist.HexID(want), strings.Join(seen, ", "))
	case a.Look.Cluster.ID != "" && len(clusters) == 1:
		return id, fmt.Sprintf("the inventory expects cluster %s, but the endpoints belong to %s; after a restore, write the new ID into the inventory (id)", a.Look.Cluster.ID, seen[0])
	case a.Look.Cluster.ID != "":
		return id, fmt.Sprintf("the inventory expects cluster %s, but the endpoints belong to others: %s", a.Look.Cluster.ID, strings.Join(seen, ", "))
	case len(clusters) > 1 && !(a.isMajority(len(clusters[id])) && hasQuorum(id)):
		problem = "the endpoints belong to different clusters: " + strings.Join(seen, ", ")
		if a.Look.Cluster.Name != "" { // it is one of an inventory
			problem += "; write the ID of the right one into the inventory's cluster block (id)"
		}
		return id, problem
	}
	return id, ""
}

// isMajority reports whether this number is more than half of the endpoints, so that no
// other cluster can have as many.
func (a *Cluster) isMajority(endpoints int) bool { return 2*endpoints > len(a.Endpoints) }
