package facts

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// Instance is one of several clusters, which may have the same IDs.
type Instance struct {
	etcdclient.Instance
	Hosts  []string // of the inventory, at which it answers
	V2Keys int
}

// IsUsed reports whether giving it up may lose something.
func (i Instance) IsUsed() bool { return !i.IsUnused || i.V2Keys > 0 }

// IsAnyOn reports whether one of the endpoints is a client URL of the host, or has its address.
func IsAnyOn(h engine.HostSpec, endpoints []string) bool {
	return world.SharesAddress(h.Member.ClientURLs, endpoints) || slices.Contains(lists.Map(endpoints, locality.HostOf), h.Address)
}
