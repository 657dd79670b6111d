package inventory

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
)

// WithListenURLs returns the inventory with these URLs to listen on, by the name of the host, unless its block states others.
//
// The URLs that are derived for a host whose address is a DNS name have that name. etcd refuses to listen on a name, and only the
// host can tell which of its addresses is meant. So whoever writes a member's settings resolves the name there, and calls this.
func (inv *Inventory) WithListenURLs(byHost map[string]engine.MemberSpec) *Inventory {
	out := *inv
	out.listenURLs = byHost
	return &out
}

// canListenOn reports whether an inventory may state the URLs as those to listen on.
func canListenOn(urls []string) bool {
	return !slices.ContainsFunc(urls, func(u string) bool { return memberURLProblem(u, true) != "" })
}

func (inv *Inventory) statesNarrowListeners(name string) bool {
	h := inv.hostNamed[name]
	if h == nil { // the inventory has an error
		return false
	}
	m := h.spec.Member
	return m.ListenPeerURLs != nil && !slices.ContainsFunc(slices.Concat(m.ListenPeerURLs, m.ListenClientURLs), isWildcard)
}

// othersListenNarrowly reports whether the inventory says so of all members but that on the host.
func (c *cluster) othersListenNarrowly(host string) bool {
	others := lists.Without(c.spec.Members, host)
	return len(others) > 0 && len(lists.Without(others, c.narrow...)) == 0
}

// narrowListeners replaces the defaults that have all addresses, for the case that no member's host could be read.
func narrowListeners(h engine.HostSpec, scheme string) engine.MemberSpec {
	forPeers := h.Address
	if advertised, err := netip.ParseAddr(locality.HostOf(cmp.Or(h.Member.PeerURLs...))); err == nil {
		forPeers = advertised.String()
	}
	return engine.MemberSpec{
		ListenPeerURLs:   []string{memberURL(scheme, forPeers, peerPort)},
		ListenClientURLs: []string{memberURL(scheme, h.Address, clientPort)},
	}
}
