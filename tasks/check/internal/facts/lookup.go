package facts

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// HasInventory reports whether an inventory is in use.
func (f *Facts) HasInventory() bool { return len(f.InventoryHosts) > 0 }

// HasQuorum reports whether the cluster accepts writes. A single voter that serves proves
// it, since that takes a quorum: the others may only refuse etcdplay.
func (f *Facts) HasQuorum() bool { return f.Cluster.Budget().Healthy > 0 }

// NeedsAllVoters reports whether the cluster has so few voters that none of them may fail.
func (f *Facts) NeedsAllVoters() bool { return f.Cluster.Budget().Voters <= 2 }

// PinnedID is the cluster ID in the inventory; "" if it has none.
func (f *Facts) PinnedID() string {
	return strings.ToLower(strings.TrimLeft(strings.TrimPrefix(f.Client.ID, "0x"), "0"))
}

// Host returns an empty Host, and never nil, for a name that was not observed.
func (f *Facts) Host(name string) *Host {
	for _, h := range f.Hosts {
		if h.Name == name {
			return h
		}
	}
	return &Host{}
}

// Spec returns the host of the inventory; nil if there is none of that name.
func (f *Facts) Spec(name string) *engine.HostSpec {
	return lists.Find(f.InventoryHosts, func(h engine.HostSpec) bool { return h.Name == name })
}

// Connection returns how a host is reached; zero if the inventory has none of that name.
func (f *Facts) Connection(host string) engine.Connection {
	return plans.ValueOr(f.Spec(host), engine.HostSpec{}).Connection
}

// ServingOn returns the member that serves on a host; nil if none does.
func (f *Facts) ServingOn(host string) *world.Member {
	m := f.Cluster.OnHost(host)
	if m == nil || m.Health != world.Healthy {
		return nil
	}
	return m
}

// MemberFacts returns what the member with this ID says of itself; zero if nothing.
func (f *Facts) MemberFacts(id string) examine.MemberFacts {
	return plans.ValueOr(lists.Find(f.Members, func(m examine.MemberFacts) bool { return m.ID == id }), examine.MemberFacts{})
}

// Progress returns the highest revision and the highest applied index of the members that answer.
func (f *Facts) Progress() (revision int64, applied uint64) {
	for _, m := range f.Cluster.Members {
		revision = max(revision, m.Revision)
		applied = max(applied, m.Applied)
	}
	return revision, applied
}

// Label names the member with this ID.
func (f *Facts) Label(id string) string {
	if m := f.Cluster.Member(id); m != nil {
		return f.Cluster.UniqueLabel(*m)
	}
	return id
}

// LabelOf names a member, also one that is known only from stored data.
func (f *Facts) LabelOf(m world.Member) string {
	if f.Cluster.Known {
		return f.Cluster.UniqueLabel(m)
	}
	return cmp.Or(m.Host, m.Label())
}

// AreAllMembers reports whether there are several names, and as many as members.
func (f *Facts) AreAllMembers(names []string) bool {
	return len(names) > 1 && len(names) == len(f.Cluster.Members)
}

// FindRun returns nil for a run that this machine does not have.
func (f *Facts) FindRun(id string) *Run {
	return lists.Find(f.Runs, func(r Run) bool { return r.ID == id })
}

// ManagedHost returns the first host on which another tool runs etcd; an empty Host if there is none.
func (f *Facts) ManagedHost() *Host {
	for _, h := range f.Hosts {
		if h.Manager != "" {
			return h
		}
	}
	return &Host{}
}

// Manager returns the tool that runs the cluster; its name is "" if there is none.
func (f *Facts) Manager() etcdunit.Manager {
	return etcdunit.Manager{Name: cmp.Or(etcdunit.TraitsOf(f.Client.Unit).Manager, f.ManagedHost().Manager)}
}

// Presented is the certificates that one member or endpoint presents in TLS handshakes.
type Presented struct {
	By           string
	Hosts        []string // its host; empty if the inventory has none for it
	Certificates []trust.Certificate
}

// ListPresented lists the certificates by member, or by endpoint if the members are not known.
func (f *Facts) ListPresented() (all []Presented) {
	for _, m := range f.Members {
		host := plans.ValueOr(f.Cluster.Member(m.ID), world.Member{}).Host
		all = append(all, Presented{f.Label(m.ID), strings.Fields(host), m.Certificates})
	}
	for _, c := range f.Certificates {
		all = append(all, Presented{c.URL, strings.Fields(f.hostAt(c.URL)), []trust.Certificate{c}})
	}
	return all
}

// PresentedOn returns the certificates that the member on a host presents.
func (f *Facts) PresentedOn(host string) (all []trust.Certificate) {
	for _, p := range f.ListPresented() {
		if slices.Contains(p.Hosts, host) {
			all = append(all, p.Certificates...)
		}
	}
	return all
}

// hostAt is the host of the inventory that has a client URL or peer URL; "" if there is none.
func (f *Facts) hostAt(url string) string {
	for _, h := range f.InventoryHosts {
		if slices.Contains(h.Member.ClientURLs, url) || slices.Contains(h.Member.PeerURLs, url) {
			return h.Name
		}
	}
	return ""
}

// SpecNames returns the names of hosts of the inventory.
func SpecNames(hosts []engine.HostSpec) []string {
	return lists.Map(hosts, func(h engine.HostSpec) string { return h.Name })
}

// IsLocal reports whether a URL leads to whichever machine uses it.
func IsLocal(text string) bool {
	return world.AreDefaultURLs([]string{text})
}

// IsRemote reports whether a URL is meant for other machines.
func IsRemote(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && !IsLocal(text)
}

// CountV2Keys returns how many v2 keys the cluster is seen to have: those of a member that serves, or else the most on any host.
func (f Facts) CountV2Keys() (most int) {
	if f.HasQuorum() {
		return f.LiveV2Keys
	}
	for _, h := range f.Hosts {
		most = max(most, h.V2.Keys)
	}
	return most
}

// AddressOf returns the IP address in a URL. The result is not valid if the URL has a name.
func AddressOf(text string) netip.Addr {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return netip.Addr{}
	}
	address, _ := netip.ParseAddr(u.Hostname()) // zero for a name
	return address
}
