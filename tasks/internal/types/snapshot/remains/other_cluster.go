package remains

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A member's host can have the data of another cluster: it was used before, or got a copy of the wrong
// disk. That data is not part of what is recovered or lost. Its etcd has no part in the quorum either, but
// clients may use it, so it counts as down only if the operator says so.

// ownCluster returns the ID of the cluster that is recovered; "" if nothing says which it is.
func (s observation) ownCluster(c engine.Cluster, a clusterArgs) string {
	if c.ID != "" {
		return c.ID
	}
	if i := slices.Index(c.Members, a.Survivor); i >= 0 {
		return s.Units[i].Cluster
	}
	if !a.EvenIfOther {
		return ""
	}
	hosts, all := map[string]int{}, 0
	for _, u := range s.Units {
		if u.Cluster != "" {
			hosts[u.Cluster]++
			all++
		}
	}
	for id, n := range hosts {
		if 2*n > all {
			return id
		}
	}
	return ""
}

// markOthers notes which hosts have the data of another cluster, and returns those whose etcd counts as down.
func (s observation) markOthers(c engine.Cluster, a clusterArgs) (down []string) {
	own := s.ownCluster(c, a)
	for i := range s.Hosts {
		s.Units[i].Other = world.IsOtherCluster(s.Units[i].Cluster, own)
		if s.Hosts[i].Other = s.Units[i].Other && a.EvenIfOther; s.Hosts[i].Other {
			down = append(down, s.Hosts[i].Host)
		}
	}
	return down
}

// reportOthers adds the hosts with other data to the results, and the clusters that run on it.
func (s observation) reportOthers(r *clusterResults) {
	for i, h := range s.Hosts {
		if s.Units[i].Other {
			r.Other = append(r.Other, h.Host)
		}
		if h.Other && h.Running {
			r.OtherIDs = lists.AppendNew(r.OtherIDs, s.Units[i].Cluster)
		}
	}
	slices.Sort(r.OtherIDs)
}
