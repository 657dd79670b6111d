package v2client

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// FindStrangers returns the hosts of the inventory on which an etcd answers that is not a
// member of the cluster, for example one that was removed and started again. Each comes
// with the cluster that it belongs to.
func (a *Cluster) FindStrangers(ctx context.Context, c *world.Cluster) []string {
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	urls := a.Look.Cluster.PeerURLs
	hosts := lists.Filter(slices.Collect(maps.Keys(urls)), func(host string) bool { return c.OnHost(host) == nil })
	texts := lists.MapParallel(hosts, func(host string) []string {
		return lists.MapParallel(urls[host], func(u string) string {
			l, err := a.Searching().ReadListFromPeer(ctx, u)
			switch {
			case err != nil:
				return ""
			case l.ClusterID == c.ID:
				return fmt.Sprintf("%s (this cluster, with %s in its local list)", host, memberlist.Count(len(l.Members), "member"))
			}
			return host + " (cluster " + l.ClusterID + ")"
		})
	})
	found := lists.Without(slices.Concat(texts...), "")
	slices.Sort(found)
	return found
}
