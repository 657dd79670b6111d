// Package survey chooses the API over which a cluster is surveyed. It must not know task types.
package survey

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
)

// Cluster reads the state of the cluster over the v3 API, which every supported etcd serves. With api = 2, the
// inventory's credentials may be valid only for the v2 API, so that is asked if the v3 API gives no member list.
func Cluster(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	c := etcdclient.Survey(ctx, l, endpoints)
	if c.ID != "" || l.Cluster.API != 2 {
		return c
	}
	if overV2 := v2client.Survey(ctx, l, endpoints); overV2.Known {
		overV2.Abridged = overV2.Abridged || c.Abridged
		return overV2
	}
	return c
}
