package inventory

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
)

// addToCluster returns the arguments that the block of a new cluster lacks. Without them, only the hosts would know
// how etcd is installed, and a restore on new hosts could not be planned.
func (inv *Inventory) addToCluster(c *cluster, f Facts) (found []Correction) {
	if f.Created == nil {
		return nil
	}
	add := func(name, value string) {
		if value != "" && c.block.Body.Attributes[name] == nil {
			found = append(found, Correction{Name: name, Values: []string{value}, isMissing: true})
		}
	}
	now := *f.Created
	add("id", f.ID)
	add("token", f.Token)
	add("layout", now.Layout)
	if now.Layout == "etcd-member" {
		add("dropin", now.Dropin)
	}
	for _, a := range inv.unstatedSetup(c, now) {
		if !a.differs(now) {
			add(a.name, a.on(now, now.Members[0]))
		}
	}
	add("scheme", now.Scheme)
	return found
}

// unstatedSetup returns the arguments that the layout has, and that the inventory does not state for all members.
func (inv *Inventory) unstatedSetup(c *cluster, now engine.Cluster) []setupArgument {
	return slices.DeleteFunc(setupArguments(), func(a setupArgument) bool {
		return inv.statesOnAll(c, a.name) || (a.name == "env_file" && now.Layout != "debian")
	})
}

// addToMembers returns what the members of a new cluster have, and neither the inventory nor its defaults would give them.
func (inv *Inventory) addToMembers(c *cluster, f Facts) (found []Correction) {
	if f.Created == nil {
		return nil
	}
	unread := *c // the cluster after the edit, if no host can be read
	unread.spec, unread.found, unread.model = *f.Created, nil, nil
	lacksFiles := slices.ContainsFunc(c.spec.Members, func(name string) bool { return inv.hostNamed[name].resolve(&unread).Member.ServerTLS == nil })
	if files := f.commonServerTLS(); files != nil && lacksFiles {
		found = correctServerTLS("", c.block, engine.ServerTLS{}, *files)
		unread.serverTLS = files
	}
	for _, now := range f.After {
		h := inv.hostNamed[now.Name]
		if h == nil { // it was removed from the file during the run
			continue
		}
		now.Member.ServerTLS = f.serverTLSOf(now)
		for _, fix := range inv.addToMember(&unread, h, now.Member) {
			fix.Host, fix.isMissing = now.Name, true
			found = append(found, fix)
		}
	}
	return found
}

func (inv *Inventory) addToMember(c *cluster, h *host, now engine.MemberSpec) (found []Correction) {
	stated, given := h.spec.Member, h.resolve(c).Member
	if stated.Name == "" && given.Name != now.Name {
		found = append(found, Correction{Name: "name", Values: []string{now.Name}})
	}
	addURLs := func(name string, stated, given, now []string) {
		if stated == nil && !slices.Equal(given, now) {
			found = append(found, Correction{Name: name, Values: now, IsList: true})
		}
	}
	addURLs("peer_urls", stated.PeerURLs, given.PeerURLs, now.PeerURLs)
	addURLs("client_urls", stated.ClientURLs, given.ClientURLs, now.ClientURLs)
	if canListenOn(slices.Concat(now.ListenPeerURLs, now.ListenClientURLs)) {
		addURLs("listen_peer_urls", stated.ListenPeerURLs, given.ListenPeerURLs, now.ListenPeerURLs)
		addURLs("listen_client_urls", stated.ListenClientURLs, given.ListenClientURLs, now.ListenClientURLs)
	}
	for _, a := range inv.unstatedSetup(c, c.spec) {
		if a.differs(c.spec) && h.stated(a.name) == "" {
			found = append(found, Correction{Name: a.name, Values: []string{a.on(c.spec, h.spec.Name)}})
		}
	}
	if given.ServerTLS == nil && now.ServerTLS != nil {
		found = append(found, correctServerTLS(h.spec.Name, cmp.Or(h.member, h.block), engine.ServerTLS{}, *now.ServerTLS)...)
	}
	return found
}

func (f Facts) serverTLSOf(h engine.HostSpec) *engine.ServerTLS {
	return cmp.Or(f.Hosts[h.Name].ServerTLS, h.Member.ServerTLS)
}

// commonServerTLS returns the certificate files that the block of the cluster can state for all members; nil if there are none.
func (f Facts) commonServerTLS() (common *engine.ServerTLS) {
	if f.Created != nil && f.Created.Scheme != "https" {
		return nil
	}
	for _, h := range f.After {
		files := f.serverTLSOf(h)
		if files == nil || (common != nil && *files != *common) {
			return nil
		}
		common = files
	}
	return common
}
