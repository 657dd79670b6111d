package clustercmd

import (
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/tasks/export/etcd"
)

// draftFromSeparate completes the draft with a host for each of several clusters of one member, so that playbooks can
// make one cluster of them. The peer URLs are left to the hosts' settings.
func draftFromSeparate(ctx context.Context, urls []string, c world.Cluster, d *inventory.Draft) error {
	l := engine.Look{Cluster: engine.Cluster{API: 3, TLS: d.TLS, Auth: d.Auth}, Dial: hosts.DialDirectly}
	all := etcd.ListInstances(ctx, l, urls)
	if len(all) < 2 || slices.ContainsFunc(all, func(i etcd.Instance) bool { return i.NameAmong(all) == "" }) {
		return engine.Tag(errors.New(c.Why), conn.ErrUnreachable)
	}
	for _, i := range all {
		d.Members = append(d.Members, engine.MemberSpec{Name: i.NameAmong(all), ClientURLs: i.Endpoints[:1]})
	}
	return nil
}
