package gather

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// findSecondClusters returns the other clusters that serve at the URLs of the inventory's members, on hosts where the
// cluster has no member. For the hosts with a member, the survey has that fact.
func findSecondClusters(ctx context.Context, l engine.Look, c world.Cluster, hosts []engine.HostSpec) []facts.Stray {
	if !c.Known {
		return nil
	}
	vacant := lists.Filter(hosts, func(h engine.HostSpec) bool { return c.OnHost(h.Name) == nil })
	found := lists.MapParallel(vacant, func(h engine.HostSpec) facts.Stray {
		return facts.Stray{Host: h.Name, Stray: examine.ExamineStray(ctx, l, h.Member)}
	})
	return lists.Filter(found, func(s facts.Stray) bool { return s.Serves && world.IsOtherCluster(s.ClusterID, c.ID) })
}

// readRivals reads the members and keys of all clusters that answer, if there are several to choose from.
func (g *Reading) readRivals(ctx context.Context, l engine.Look) {
	f := &g.Facts
	hosts := slices.Concat(g.options.Hosts, g.options.SpareHosts)
	var ofStrays []string
	for _, h := range hosts {
		if slices.ContainsFunc(f.Strays, func(s facts.Stray) bool { return s.Host == h.Name && s.Serves && s.Twin == nil }) {
			ofStrays = append(ofStrays, h.Member.ClientURLs...)
		}
	}
	hasForeignMember := slices.ContainsFunc(f.Cluster.Members, func(m world.Member) bool { return m.Foreign != "" })
	othersAnswer := !f.Cluster.Known && f.Cluster.ID != "" && !f.Cluster.Split
	if len(ofStrays) > 0 || hasForeignMember || othersAnswer {
		f.Rivals = listInstances(ctx, l, lists.Union(f.Endpoints, ofStrays), hosts)
	}
}
