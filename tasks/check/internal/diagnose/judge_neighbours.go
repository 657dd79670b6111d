package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

type (
	// SharesHosts is about hosts that also have these members of other clusters.
	SharesHosts struct{ Neighbours []string }
	// InventoryNamesNeighbour is about a host whose unit or data directory in the inventory is that of another cluster.
	InventoryNamesNeighbour struct{}
	// FirstHostOutside is about the host from which the cluster was found, and which has none of its members.
	FirstHostOutside struct{}
)

// judgeMistakenHosts reports whether the inventory names the unit or the data of another cluster. What was read on the
// hosts is then about that cluster, so it is dropped.
func (j *judge) judgeMistakenHosts() bool {
	mistaken := lists.Filter(j.Hosts, func(h *facts.Host) bool { return h.Neighbours.Mistake != "" })
	for _, h := range mistaken {
		j.addOn(Warning, "wrong-unit", h, InventoryNamesNeighbour{}).require(NeedSettings, h.Name)
		j.Hosts = nil
	}
	return len(mistaken) > 0
}

func (j *judge) judgeNeighbours() {
	hosts := j.hostsThat(func(h *facts.Host) bool { return len(h.Neighbours.Names) > 0 })
	if len(hosts) == 0 {
		return
	}
	names := lists.Union(lists.FlatMap(j.Hosts, func(h *facts.Host) []string { return h.Neighbours.Names }))
	slices.Sort(names)
	j.add(Note, "other-cluster-on-host", prose.List(hosts), SharesHosts{names})
}

func (j *judge) judgeOutsider() {
	if j.Outsider != "" {
		j.add(Warning, "host-outside-cluster", j.Outsider, FirstHostOutside{})
	}
}
