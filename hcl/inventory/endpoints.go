package inventory

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/world"
)

// setEndpoints sets the endpoints of a cluster without any to the client URLs
// of its members, in the order of the members.
func (inv *Inventory) setEndpoints(c *cluster) {
	if c.spec.Endpoints != nil {
		return
	}
	for _, m := range c.spec.Members {
		if h := inv.hostNamed[m]; h != nil {
			c.spec.Endpoints = append(c.spec.Endpoints, inv.listEndpoints(c, h.resolve(c))...)
		}
	}
}

// listEndpoints returns the URLs at which a member is asked. A client URL that other members advertise too, such as that
// of a load balancer, does not lead to this member in particular. Then the URLs on which it listens are used.
func (inv *Inventory) listEndpoints(c *cluster, h engine.HostSpec) []string {
	m := h.Member
	var ofOthers []string
	for _, name := range c.spec.Members {
		if other := inv.hostNamed[name]; other != nil && name != h.Name {
			ofOthers = append(ofOthers, other.resolve(c).Member.ClientURLs...)
		}
	}
	if m.ClientURLs = lists.Without(m.ClientURLs, ofOthers...); len(m.ClientURLs) == 0 {
		m.ClientURLs = []string{deriveClientURL(h)}
	}
	return c.chooseEndpoints(m)
}

// deriveClientURL returns a URL on which the member listens, with a name that identifies its host.
func deriveClientURL(h engine.HostSpec) string {
	m := h.Member
	if own := lists.Find(m.ListenClientURLs, func(u string) bool { return !locality.IsOwnURL(u) || locality.HostOf(u) == h.Address }); own != nil {
		return *own
	}
	name := locality.HostOf(cmp.Or(m.PeerURLs...))
	if locality.IsOwnName(name) {
		name = h.Address
	}
	listen := cmp.Or(m.ListenClientURLs...)
	scheme, _, _ := strings.Cut(listen, "://")
	return memberURL(scheme, name, portOf(listen))
}

// chooseEndpoints returns the client URLs of a member. One that is getting TLS advertises http, and listens
// with both on that port. It is then reached with https if the inventory says so, since http is going to end.
func (c *cluster) chooseEndpoints(m engine.MemberSpec) []string {
	hasBoth := slices.ContainsFunc(m.ListenClientURLs, func(u string) bool {
		return world.WithTLS(u) != u && slices.Contains(m.ListenClientURLs, world.WithTLS(u))
	})
	urls := slices.Clone(m.ClientURLs)
	for i, u := range urls {
		if c.stated.Scheme == "https" && hasBoth && listensWithTLS(m, u) {
			urls[i] = world.WithTLS(u)
		}
	}
	return urls
}
