package inventory

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// NeedsHosts reports whether the inventory leaves something about the members of
// the cluster to their hosts, so that they have to be read before Complete.
func (inv *Inventory) NeedsHosts(cluster string) bool {
	c := inv.clusters[cluster]
	if !slices.ContainsFunc(c.spec.Members, func(name string) bool { return inv.hostNamed[name].spec.Connection.Kind != "none" }) {
		return false
	}
	if c.mayBeLockedOut() { // the hosts show whether the members ask for a certificate
		return true
	}
	file := "dropin"
	if c.spec.Layout == "debian" {
		file = "env_file"
	}
	if c.spec.Layout == "other" {
		file = "layout"
	}
	for _, argument := range []string{"layout", "unit", file, "data_dir", "user", "group", "token"} {
		if !inv.statesOnAll(c, argument) {
			return true
		}
	}
	return slices.ContainsFunc(inv.hosts, func(h *host) bool {
		m := h.spec.Member
		own, isMember := inv.memberOf[h.spec.Name]
		return (own == cluster || !isMember) &&
			(m.PeerURLs == nil || m.ClientURLs == nil || m.ListenPeerURLs == nil || m.ListenClientURLs == nil ||
				c.spec.Scheme == "https" && m.ServerTLS == nil && c.serverTLS == nil)
	})
}

// StatesPeerURLs reports whether the member block of a host has peer_urls.
func (inv *Inventory) StatesPeerURLs(host string) bool {
	return inv.hostNamed[host].spec.Member.PeerURLs != nil
}

// StatedUnit returns the unit that the cluster block names; "" if it names none.
func (inv *Inventory) StatedUnit(cluster string) string { return inv.clusters[cluster].stated.Unit }

// Complete returns the inventory with what it does not state about the cluster
// taken from found, the installations on the hosts of the members by the names of
// the hosts. A host that is not in found gets what the other members have, with
// its own name and address. Unit, user and folders are those of each host. If hosts
// differ in anything else, the first of them counts.
func (inv *Inventory) Complete(cluster string, found map[string]engine.Installation) *Inventory {
	old := inv.clusters[cluster]
	first := engine.FindModel(old.spec.Members, found)
	if first == "" {
		return inv
	}
	c := *old
	c.found = found
	if like := found[first]; like.HasMember() && !isUnplaced(inv.hostNamed[first].spec, like.Member.PeerURLs) {
		c.model = newModel(inv.hostNamed[first].spec, old.spec.Members, found)
	}
	c.readFrom(append([]string{first}, old.spec.Members...), found)

	full := *inv
	full.setEndpoints(&c)
	full.setSetups(&c)
	full.borrowCertificate(&c)
	full.replaceCluster(&c)
	full.Read = full.describeRead(old, &c)
	return &full
}

// readFrom sets what the cluster block does not state. hosts are in the order in
// which their values count. The first one decides where the settings are.
func (c *cluster) readFrom(hosts []string, found map[string]engine.Installation) {
	s, from := c.stated, map[string]string{}
	take := func(argument string, to *string, of func(engine.Installation) string) {
		for _, host := range hosts {
			if value := of(found[host]); *to == "" && value != "" {
				*to, from[argument] = value, host
			}
		}
	}
	take("unit", &s.Unit, func(i engine.Installation) string { return i.Unit })
	take("data_dir", &s.DataDir, func(i engine.Installation) string { return i.DataDir })
	take("user", &s.User, func(i engine.Installation) string { return i.User })
	take("group", &s.Group, func(i engine.Installation) string { return i.Group })
	take("token", &s.Token, func(i engine.Installation) string { return i.Token })
	take("scheme", &s.Scheme, func(i engine.Installation) string { return schemeOf(i.Member) })
	hosts = hosts[:1]
	take("layout", &s.Layout, func(i engine.Installation) string { return i.Layout })
	take("dropin", &s.Dropin, func(i engine.Installation) string { return i.Dropin })
	if s.Layout == "debian" {
		take("env_file", &s.EnvFile, func(i engine.Installation) string { return i.EnvFile })
	}
	c.spec = withDefaults(s)
	c.spec.ReadFrom = from
}

func schemeOf(m engine.MemberSpec) string {
	for _, u := range slices.Concat(m.ClientURLs, m.PeerURLs) {
		if scheme, _, ok := strings.Cut(u, "://"); ok && (scheme == "http" || scheme == "https") {
			return scheme
		}
	}
	return ""
}

// describeRead returns in a few words what was read and differs from the defaults.
func (inv *Inventory) describeRead(old, now *cluster) string {
	var parts []string
	for _, a := range []struct{ name, old, now string }{
		{"unit", old.spec.Unit, now.spec.Unit},
		{"layout", old.spec.Layout, now.spec.Layout},
		{"dropin", old.spec.Dropin, now.spec.Dropin},
		{"env_file", old.spec.EnvFile, now.spec.EnvFile},
		{"data_dir", old.spec.DataDir, now.spec.DataDir},
		{"user", old.spec.User, now.spec.User},
		{"group", old.spec.Group, now.spec.Group},
		{"token", old.spec.Token, now.spec.Token},
		{"scheme", old.spec.Scheme, now.spec.Scheme},
	} {
		if _, read := now.spec.ReadFrom[a.name]; read && a.old != a.now {
			parts = append(parts, a.name+" = "+a.now)
		}
	}
	members := 0
	for _, name := range now.spec.Members {
		h := inv.hostNamed[name]
		if !equalMembers(h.resolve(old).Member, h.resolve(now).Member) {
			members++
		}
	}
	if members > 0 {
		parts = append(parts, "settings of "+prose.Count(members, "member"))
	}
	return strings.Join(parts, ", ")
}

func equalMembers(a, b engine.MemberSpec) bool {
	return a.Name == b.Name && slices.Equal(a.PeerURLs, b.PeerURLs) && slices.Equal(a.ClientURLs, b.ClientURLs) &&
		slices.Equal(a.ListenPeerURLs, b.ListenPeerURLs) && slices.Equal(a.ListenClientURLs, b.ListenClientURLs) &&
		(a.ServerTLS == b.ServerTLS || a.ServerTLS != nil && b.ServerTLS != nil && *a.ServerTLS == *b.ServerTLS)
}

// readMember returns the settings that were read on the host h for use in an
// inventory. Some members tell clients an address that only their own host can
// reach; others reach them at the address of the host. A member without peers elsewhere
// keeps such an address, and is reached through its host. URLs that no member can have
// count as not read.
func readMember(h engine.HostSpec, m engine.MemberSpec) engine.MemberSpec {
	peerURLs := m.PeerURLs
	if peerURLs == nil {
		peerURLs = h.Member.PeerURLs
	}
	keepsOwn := isUnplaced(h, peerURLs)
	var clients []string
	for _, text := range m.ClientURLs {
		if u, err := url.Parse(text); err == nil && locality.IsOwnName(u.Hostname()) && !keepsOwn {
			text = memberURL(u.Scheme, h.Address, cmp.Or(u.Port(), clientPort))
		}
		clients = lists.AppendNew(clients, text)
	}
	m.ClientURLs = clients
	for _, urls := range []*[]string{&m.ClientURLs, &m.ListenClientURLs, &m.ListenPeerURLs} { // Unix sockets stay in the host's settings
		*urls = append([]string(nil), slices.DeleteFunc(slices.Clone(*urls), func(u string) bool { return strings.HasPrefix(u, "unix") })...)
	}
	for _, urls := range []*[]string{&m.PeerURLs, &m.ClientURLs} {
		if slices.ContainsFunc(*urls, func(u string) bool { return memberURLProblem(u, keepsOwn && isWildcard(u)) != "" }) {
			*urls = nil
		}
	}
	return m
}

// isUnplaced reports whether the peer URLs say nothing about the host, as etcd's default does. Such a member has no peer on
// another machine.
func isUnplaced(h engine.HostSpec, peerURLs []string) bool {
	if !locality.AreOwnURLs(peerURLs) {
		return false
	}
	name := locality.HostOf(peerURLs[0])
	return name == Localhost || !locality.IsOwnName(h.Address) // the hosts of a sandbox have loopback addresses
}
