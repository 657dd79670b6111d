// Package memberlist is the member list of an etcd cluster, as API 2 and API 3
// both give it, and what the task types of both APIs conclude from it: which
// member has given peer URLs, which one an addition made, what a change does to
// the quorum. It does not know how a list is read or a change is sent; tasks/internal/types/cluster
// and tasks/internal/types/etcd2 do that. Begin reading at List.
package memberlist

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// List is the member list that a task works with, and that the journal keeps of it.
// M is []Member; a type of its own can give the members other names in JSON.
type List[M ~[]Member] struct {
	ClusterID string
	// Linear is true if a quorum agrees on the list. Otherwise the list is what a
	// single member remembers.
	Linear   bool
	Endpoint string // that gave the list
	Members  M
}

// Member is one entry of the list. IDs have the form of HexID, URLs are sorted.
type Member struct {
	ID         string
	Name       string // empty until the member has started
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}

// Sort sorts the members by name, then by ID, and the URLs of each.
func Sort(members []Member) {
	for i := range members {
		m := &members[i]
		m.PeerURLs, m.ClientURLs = slices.Clone(m.PeerURLs), slices.Clone(m.ClientURLs)
		slices.Sort(m.PeerURLs)
		slices.Sort(m.ClientURLs)
	}
	slices.SortFunc(members, func(a, b Member) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
}

// Find returns the member with this ID, or nil.
func (l List[M]) Find(id string) *Member {
	return lists.Find(l.Members, func(m Member) bool { return m.ID == id })
}

// FindByPeerURLs returns the member with exactly these peer URLs, and the first one
// that shares some of them but not all. Each is nil if there is none.
func (l List[M]) FindByPeerURLs(urls []string) (exact, overlapping *Member) {
	want := slices.Sorted(slices.Values(urls))
	for i := range l.Members {
		m := &l.Members[i]
		switch {
		case slices.Equal(m.PeerURLs, want):
			exact = m
		case overlapping == nil && slices.ContainsFunc(want, func(u string) bool { return slices.Contains(m.PeerURLs, u) }):
			overlapping = m
		}
	}
	return exact, overlapping
}

// CountVoters is the number of members that are not learners.
func (l List[M]) CountVoters() int {
	return len(lists.Filter(l.Members, func(m Member) bool { return !m.Learner }))
}

// Cluster is the list as a cluster of the engine's model. The health of its members
// is not known.
func (l List[M]) Cluster(inventory engine.Cluster) world.Cluster {
	c := world.Cluster{
		Known: true, ID: l.ClusterID, Inventory: inventory.PeerURLs, Unit: inventory.Unit, Units: inventory.Units(), ClientOptions: clientOptions(inventory),
	}
	for _, m := range l.Members {
		c.Members = append(c.Members, world.Member{
			ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.Learner, Host: c.HostOf(m.PeerURLs),
		})
	}
	return c
}
