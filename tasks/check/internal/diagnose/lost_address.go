package diagnose

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// LostAddress is an address that a member uses, and that its host does not have.
type LostAddress struct {
	Host    *facts.Host
	Old     netip.Addr
	New     netip.Addr   // not valid if the host has several that may be meant
	Present []netip.Addr // those of the host that other machines can use
	Stale   []URLList    // the arguments of the host's member in the inventory that have Old
}

// URLList is an argument of the inventory.
type URLList struct {
	Name string
	URLs []string
}

// IsIn reports whether one of the URLs has the lost address.
func (l *LostAddress) IsIn(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return facts.AddressOf(u) == l.Old })
}

func (j *judge) newLostAddress(h *facts.Host, old netip.Addr) *LostAddress {
	spec := j.Spec(h.Name)
	l := &LostAddress{Host: h, Old: old, Present: lists.Filter(h.Addresses, netip.Addr.IsGlobalUnicast)}
	candidates := lists.Filter(l.Present, func(a netip.Addr) bool { return a.Is4() == old.Is4() })
	if len(candidates) == 1 {
		l.New = candidates[0]
	}
	l.Stale = lists.Filter([]URLList{
		{"peer_urls", spec.Member.PeerURLs},
		{"client_urls", spec.Member.ClientURLs},
		{"listen_peer_urls", spec.Member.ListenPeerURLs},
		{"listen_client_urls", spec.Member.ListenClientURLs},
	}, func(list URLList) bool { return l.IsIn(list.URLs) })
	return l
}

// findLostAddress returns the address that etcd could not bind at its last start, if the next start would fail for the same
// reason. It returns nil once the inventory has the member's new address, because change-address is a step of repair then.
func (j *judge) findLostAddress(h *facts.Host) *LostAddress {
	address := findUnboundAddress(h)
	if !h.LacksAddress(address) {
		return nil
	}
	l, m := j.newLostAddress(h, address), j.memberOn(h.Name)
	isStillSet := l.IsIn(listPeerListeners(h)) || l.IsIn(h.Start.ListenClientURLs)
	getsNewSettings := m == nil || j.hasMoved(*m) || j.findHolder(h) != nil
	if !isStillSet || (getsNewSettings && len(l.Stale) == 0) {
		return nil
	}
	return l
}

func listPeerListeners(h *facts.Host) []string {
	return strings.Split(h.Start.ListenPeerURLs.Value, ",")
}

// needsNewAddress reports whether change-address takes a lost address out of the host's settings, once the inventory is
// right. The playbook keeps a setting that already has all listeners of the inventory.
func (j *judge) needsNewAddress(h *facts.Host) bool {
	l := j.findLostAddress(h)
	if l == nil {
		return false
	}
	stays := func(set, stated []string) bool { return l.IsIn(set) && len(lists.Without(stated, set...)) == 0 }
	stated := j.Spec(h.Name).Member
	isKept := stays(listPeerListeners(h), stated.ListenPeerURLs) || stays(h.Start.ListenClientURLs, stated.ListenClientURLs)
	return len(l.Stale) > 0 || !isKept
}

// findAddressObstacle has in Items all hosts for change-address, which needs them in one run if they are a majority.
func (j *judge) findAddressObstacle(h *facts.Host) *Obstacle {
	l := j.findLostAddress(h)
	if l == nil {
		return nil
	}
	o := &Obstacle{Kind: AddressLost, Need: NeedSettings, Host: h, Lost: l}
	if j.needsNewAddress(h) {
		o.Items = j.hostsThat(j.needsNewAddress)
	}
	return o
}
