package clustercmd

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/internal/hosts"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// dialWithoutHosts returns how members are reached without their hosts. A loopback address in the member list means this
// machine only if the operator has named one too.
func dialWithoutHosts(endpoints []string) func(context.Context, string) (net.Conn, error) {
	isLocal := slices.ContainsFunc(endpoints, locality.IsOwnURL)
	return func(ctx context.Context, address string) (net.Conn, error) {
		if !isLocal && locality.IsOwnURL("//"+address) {
			return nil, fmt.Errorf("%s is a loopback address, which leads to the member only on its own host", address)
		}
		return hosts.DialDirectly(ctx, address)
	}
}

// keepRoutes adds to a draft where the members have answered, if that is not what they advertise.
func keepRoutes(d *inventory.Draft, c world.Cluster) error {
	isElsewhere := func(m world.Member) bool {
		return m.Endpoint != "" && !world.SharesAddress(m.ClientURLs, []string{m.Endpoint})
	}
	if !slices.ContainsFunc(c.Members, isElsewhere) {
		return nil
	}
	specs, err := d.Hosts()
	if err != nil {
		return err
	}
	d.Routes = map[string]inventory.Route{}
	for i, m := range c.Members {
		if m.Endpoint == "" {
			d.Endpoints = lists.AppendNew(d.Endpoints, slices.DeleteFunc(slices.Clone(specs[i].Member.ClientURLs), locality.IsOwnURL)...)
		} else {
			d.Endpoints = lists.AppendNew(d.Endpoints, m.Endpoint)
		}
		name := specs[i].Address
		isUnplaced := locality.IsOwnName(name) || locality.IsBareName(name)
		if isElsewhere(m) && isUnplaced {
			// A loopback endpoint may be a tunnel, so it does not show that the member is on this machine.
			d.Routes[specs[i].Name] = inventory.Route{Address: locality.HostOf(m.Endpoint), Unknown: locality.IsOwnURL(m.Endpoint)}
		} else if locality.IsOwnName(name) && m.Endpoint == "" {
			d.Routes[specs[i].Name] = inventory.Route{Unknown: true}
		}
	}
	return nil
}
