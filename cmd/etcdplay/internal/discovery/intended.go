package discovery

import (
	"context"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// addIntended replaces a single member with a default peer URL by the members that its initial-cluster names. The host
// was configured after its first start, so the other hosts are probably clusters by themselves too.
func (d *Cluster) addIntended(ctx context.Context) error {
	own := d.installation
	if len(d.Members) != 1 || !world.AreDefaultURLs(d.Members[0].PeerURLs) || own.Unit == "" {
		return nil
	}
	intended := d.readInitialCluster(ctx)
	isReachable := len(intended[own.Member.Name]) > 0 && !world.AreDefaultURLs(intended[own.Member.Name])
	if len(intended) < 2 || !isReachable {
		return nil
	}
	d.Members, d.NotListed = nil, nil
	for _, name := range slices.Sorted(maps.Keys(intended)) {
		d.Members = append(d.Members, engine.MemberSpec{Name: name, PeerURLs: intended[name]})
	}
	return nil
}

// readInitialCluster returns nil if the setting cannot be read. The check reports such a host.
func (d *Cluster) readInitialCluster(ctx context.Context) map[string][]string {
	host, err := d.Pool.HostForPlan(ctx, d.first)
	if err != nil {
		return nil
	}
	unit, err := host.Unit(ctx, d.installation.Unit)
	if err != nil {
		return nil
	}
	start, err := etcdunit.ReadUnmasked(ctx, host, unit, d.installation.Unit)
	if err != nil {
		return nil
	}
	members, _ := world.ParseInitialCluster(start.Value("initial-cluster"))
	return members
}
