package keyscmd

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// idPatience is how long a cluster that is down delays the reading of its backups.
const idPatience = 5 * time.Second

// askClusterID returns the ID of the live cluster, so that keys chooses the backup that a restore would choose. It
// returns "" if the cluster does not serve. It has its own connections, so that its time limit ends none that a backup needs.
func (c *command) askClusterID(ctx context.Context, inv *inventory.Inventory, cluster engine.Cluster, scrub *runs.Scrubber) string {
	ctx, cancel := context.WithTimeout(ctx, idPatience)
	defer cancel()
	pool := c.ui.Site.NewPool(cluster, inv.Hosts(cluster), scrub)
	defer pool.Close()
	pool.KeysApart = true
	inv, cluster, err := site.CompleteCluster(ctx, pool, inv, cluster)
	if err != nil {
		return ""
	}
	env := runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept, Version: site.Version()}
	session, err := etcd.OpenSession(ctx, runs.ReadOnlyLook(&engine.Program{Cluster: cluster, Hosts: inv.Hosts(cluster)}, env))
	if err != nil {
		return ""
	}
	return session.Cluster.ID
}
