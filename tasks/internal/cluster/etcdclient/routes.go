package etcdclient

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
)

// AwaitHosts returns when the hosts have told what a connection needs of them: a certificate, or a route. That may take
// longer than a request to etcd.
func (a *Cluster) AwaitHosts(ctx context.Context) {
	a.Hosts.Wait(ctx)
	route.Of(a.Look).Wait(ctx)
}

// URLsOf returns where to ask a member: where it has answered a survey, or else its client URLs.
func URLsOf(m world.Member) []string {
	if m.Endpoint != "" {
		return []string{m.Endpoint}
	}
	return m.ClientURLs
}

// listRoutes returns the URLs at which a survey asks a member of the list that the endpoint from has given. What a
// member advertises need not lead to it: a load balancer leads to any member, and loopback to any machine.
func (a *Cluster) listRoutes(m memberlist.Member, all []memberlist.Member, from string) []string {
	isEndpoint := func(u string) bool { return world.SharesAddress(a.Endpoints, []string{u}) }
	if len(all) == 1 && !slices.ContainsFunc(m.ClientURLs, isEndpoint) {
		return []string{from}
	}
	isLocalCluster := slices.ContainsFunc(a.Endpoints, locality.IsOwnURL)
	own := lists.Filter(m.ClientURLs, func(u string) bool {
		isShared := lists.Count(all, func(o memberlist.Member) bool { return slices.Contains(o.ClientURLs, u) }) > 1
		return !isShared && (isLocalCluster || !locality.IsOwnURL(u))
	})
	if !slices.ContainsFunc(own, isEndpoint) {
		own = append(own, a.findEndpointsOf(m, all)...)
	}
	if len(own) == 0 {
		return m.ClientURLs
	}
	return own
}

// findEndpointsOf returns the endpoints that seem to be those of a member: by the address in its peer URL, or else by the
// order of the inventory. The ID in the answer decides.
func (a *Cluster) findEndpointsOf(m memberlist.Member, all []memberlist.Member) []string {
	c := a.Look.Cluster
	unclaimed := lists.Filter(lists.Union(a.Endpoints, c.Endpoints), func(u string) bool {
		return !slices.ContainsFunc(all, func(o memberlist.Member) bool { return slices.Contains(o.ClientURLs, u) })
	})
	peers := lists.Map(m.PeerURLs, locality.HostOf)
	if same := lists.Filter(unclaimed, func(u string) bool { return slices.Contains(peers, locality.HostOf(u)) }); len(same) > 0 {
		return same
	}
	i := slices.IndexFunc(c.Members, func(host string) bool { return world.SharesAddress(c.PeerURLs[host], m.PeerURLs) })
	if i < 0 || len(c.Endpoints) != len(c.Members) || !slices.Contains(unclaimed, c.Endpoints[i]) {
		return nil
	}
	return []string{c.Endpoints[i]}
}

// askAgain asks a member at the endpoint at which it has given its list. A route that the survey has not tried gets a
// time limit of its own.
func (a *Cluster) askAgain(survey, outer context.Context, endpoint string, m memberlist.Member, clusterID uint64) *memberAnswer {
	if slices.Contains(m.ClientURLs, endpoint) {
		return a.askEndpoint(survey, endpoint, m, clusterID)
	}
	ctx, cancel := context.WithTimeout(outer, a.ReadTimeout)
	defer cancel()
	return a.askEndpoint(ctx, endpoint, m, clusterID)
}
