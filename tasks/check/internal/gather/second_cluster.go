package gather

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// findSecondClusters returns the other clusters that serve at the URLs of the inventory's members, on hosts where the
// cluster has no member. For the hosts with a member, the survey has that fact.
func findSecondClusters(ctx context.Context, l engine.Look, c world.Cluster, hosts []engine.HostSpec) []facts.Stray {
	if !c.Known {
		return nil
	}
	vacant := lists.Filter(hosts, func(h engine.HostSpec) bool { return c.OnHost(h.Name) == nil })
	found := lists.MapParallel(vacant, func(h engine.HostSpec) facts.Stray {
		return facts.Stray{Host: h.Name, Stray: etcd.ExamineStray(ctx, l, h.Member)}
	})
	return lists.Filter(found, func(s facts.Stray) bool { return s.Serves && world.IsOtherCluster(s.ClusterID, c.ID) })
}
