package gather

import (
	"cmp"
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
)

// readInstances asks the processes wherever equal IDs may stand for several clusters.
func (g *Reading) readInstances(ctx context.Context, l engine.Look) {
	f := &g.Facts
	if f.Cluster.Split {
		f.Instances = listInstances(ctx, l, f.Endpoints, g.options.Hosts)
		return
	}
	for i, s := range f.Strays {
		spare := lists.Filter(g.options.SpareHosts, func(h engine.HostSpec) bool { return h.Name == s.Host })
		m := f.Cluster.Member(s.MemberID)
		switch {
		case len(spare) == 0:
		case s.ClusterID != f.Cluster.ID && s.Serves: // a package's cluster may have the ID that this one had before a restore
			own := listInstances(ctx, l, spare[0].Member.ClientURLs[:1], spare)
			if len(own) == 1 && own[0].HasDefaultIdentity() && !own[0].IsUsed() {
				f.Strays[i].Twin = &own[0]
			}
		case s.ClusterID == f.Cluster.ID && m != nil && m.Endpoint != "":
			both := listInstances(ctx, l, []string{m.Endpoint, spare[0].Member.ClientURLs[0]}, spare)
			if len(both) == 2 && len(both[1].Members) == 1 {
				f.Strays[i].Twin = &both[1]
			}
		}
	}
}

func listInstances(ctx context.Context, l engine.Look, endpoints []string, hosts []engine.HostSpec) []facts.Instance {
	return lists.MapParallel(etcdclient.ListInstances(ctx, l, endpoints), func(found etcdclient.Instance) facts.Instance {
		own := facts.SpecNames(lists.Filter(hosts, func(h engine.HostSpec) bool { return facts.IsAnyOn(h, found.Endpoints) }))
		asked := world.Member{Health: world.Healthy, Endpoint: found.Endpoints[0], Host: cmp.Or(own...)}
		return facts.Instance{Instance: found, Hosts: own, V2Keys: v2data.CountLive(ctx, l, world.Cluster{Members: []world.Member{asked}})}
	})
}
