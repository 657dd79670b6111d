package keyscmd

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

// connect returns as much access as the sources need, and the function that closes its connections.
func (c *command) connect(ctx context.Context, sources []keyspace.Source) (engine.Look, func(), error) {
	if !slices.ContainsFunc(sources, keyspace.Source.NeedsInventory) {
		c.ui.Select(advice.Select(c.target.Inventory, c.target.Cluster))
		return engine.Look{}, func() {}, nil
	}
	return c.openInventory(ctx, needs{
		cluster:   slices.ContainsFunc(sources, keyspace.Source.NeedsCluster),
		clusterID: slices.ContainsFunc(sources, keyspace.Source.IsBackup),
	})
}

// needs says what has to be found out beyond the inventory.
type needs struct{ cluster, clusterID bool }

func (c *command) openInventory(ctx context.Context, n needs) (engine.Look, func(), error) {
	path, err := c.ui.Site.ChooseInventory(&c.target, "")
	if err != nil {
		return engine.Look{}, nil, err
	}
	inv, _, err := site.ReadInventory(path, c.target.Cluster, map[string][]byte{})
	if err != nil {
		return engine.Look{}, nil, err
	}
	cluster, err := inv.Choose(c.target.Cluster)
	if err != nil {
		return engine.Look{}, nil, exit.Usagef("", "%s", exit.Sentence(err))
	}
	scrub := c.ui.Site.NewScrubber()
	if password, err := etcd.Password(cluster.Auth); err == nil { // a login reports a missing password
		scrub.Add(password)
	}
	pool := c.ui.Site.NewPool(cluster, inv.Hosts(cluster), scrub)
	pool.KeysApart = true // a refused host key is the problem of one backup destination
	if n.cluster {
		if inv, cluster, err = site.CompleteCluster(ctx, pool, inv, cluster); err != nil {
			pool.Close()
			return engine.Look{}, nil, err
		}
	} else if n.clusterID {
		cluster.ID = cmp.Or(c.askClusterID(ctx, inv, cluster, scrub), cluster.ID)
	}
	state, _ := c.ui.Site.StateDir() // only a backup needs one, and then says so
	env := runs.Env{Host: pool.Host, Dial: pool.Dial, Kept: &pool.Kept, StateDir: state, Version: site.Version()}
	return runs.ReadOnlyLook(&engine.Program{Cluster: cluster, Hosts: inv.Hosts(cluster)}, env), pool.Close, nil
}
