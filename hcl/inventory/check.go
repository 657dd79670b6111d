package inventory

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// maxRecommendedMembers is the size from which on more members only make a
// cluster slower.
const maxRecommendedMembers = 7

// checkMembers checks the members of a cluster against the hosts, and adds them to
// memberOf, which has the cluster of each host.
func (r *reader) checkMembers(c *cluster, memberOf map[string]string) {
	at := c.block.ranges["members"]
	if c.block.stringList("members") == nil {
		return // already reported
	}
	r.checkHostNames(c.block, "members")
	n := len(c.spec.Members)
	switch {
	case n == 0:
		r.add(diag.ClusterSize, "Cluster without members", at, c.block.place, "A cluster needs at least one member. Write the names of the hosts that run its members.")
	case n > maxRecommendedMembers:
		r.warn(diag.ClusterSize, "Large cluster", c, "A cluster of %d members is slower, and hardly more reliable, than one of %d.", n, maxRecommendedMembers)
	case n%2 == 0:
		r.warn(diag.ClusterSize, "Even number of members", c, "A cluster of %d members has a failure tolerance of %d, the same as a cluster of %d.", n, (n-1)/2, n-1)
	}
	for i, m := range c.spec.Members {
		if other, taken := memberOf[m]; taken && other != c.spec.Name {
			r.add(diag.TwoClusters, "Member of two clusters", c.block.elementRange("members", i), c.block.place,
				"%q is already a member of the cluster %q. A host can run only one member.", m, other)
		} else {
			memberOf[m] = c.spec.Name
		}
	}
}

func (r *reader) warn(code diag.Code, summary string, c *cluster, format string, args ...any) {
	r.found = append(r.found, diag.Warn(diag.New(code, summary, c.block.ranges["members"], c.block.place, format, args...)))
}

// checkHostNames checks a list of names of hosts. Hosts that are declared and not
// in r.hostNamed are invalid, which has been reported.
func (r *reader) checkHostNames(b *block, argument string) {
	seen := map[string]bool{}
	for i, name := range b.stringList(argument) {
		at := b.elementRange(argument, i)
		switch {
		case seen[name]:
			r.add(diag.DuplicateName, "Host given twice", at, b.place, "%q is already in this list.", name)
		case r.hostNamed[name] == nil && !r.declaredHosts[name]:
			r.add(diag.UnknownHost, "Unknown host", at, b.place, "This inventory has no host %q.%s", name, diag.DidYouMean(name, slices.Sorted(maps.Keys(r.hostNamed))))
		}
		seen[name] = true
	}
}

// resolvedHost is a host with the default URLs filled in.
type resolvedHost struct {
	host    *host
	spec    engine.HostSpec
	cluster string // "" if it is not a member
}

// checkHosts compares the hosts with each other, with all defaults filled in.
func (r *reader) checkHosts(memberOf map[string]string) {
	none := &cluster{spec: engine.Cluster{Scheme: "http"}}
	var seen []resolvedHost
	byCluster := map[string][]resolvedHost{}
	for _, h := range r.hosts {
		if h.spec.Address == "" {
			continue // its address is invalid, which has been reported
		}
		c := none
		if own := r.clusterNamed[memberOf[h.spec.Name]]; own != nil {
			c = own
		}
		now := resolvedHost{host: h, spec: h.resolve(c), cluster: c.spec.Name}
		r.checkOwnURLs(now)
		r.checkWildcards(now, len(c.spec.Members))
		seen = append(seen, now)
		byCluster[c.spec.Name] = append(byCluster[c.spec.Name], now)
	}
	r.checkMachines(seen)
	r.checkIdentities(seen)
	for _, c := range r.clusters {
		r.checkSchemes(c, byCluster[c.spec.Name])
	}
}

// machineKey returns a text that is different for each machine. Two hosts with
// the same key are the same machine.
func machineKey(h engine.HostSpec) string {
	switch h.Connection.Kind {
	case "local":
		return "this machine"
	case "none":
		return "" // it is never logged in to, so it may be the same machine as another one
	case "sandbox":
		return filepath.Join(h.Connection.Dir, h.Name)
	}
	at := net.JoinHostPort(strings.ToLower(h.Address), strconv.Itoa(cmp.Or(h.Connection.Port, 22)))
	if h.Connection.ProxyJump != "" {
		at += " through " + h.Connection.ProxyJump
	}
	return at
}

func (a resolvedHost) String() string {
	return fmt.Sprintf("host %q at line %d", a.spec.Name, a.spec.Range.Start.Line)
}

// areNeighbours reports whether two hosts are meant to be members of one cluster on one machine.
func areNeighbours(a, b resolvedHost) bool {
	x, y := a.host.spec.Member.PeerURLs, b.host.spec.Member.PeerURLs
	haveOwnURLs := x != nil && y != nil && !world.SharesAddress(x, y)
	return haveOwnURLs && a.cluster != "" && a.cluster == b.cluster
}

// checkWildcards reports a member that advertises an address to listen on, unless it has no peer to mislead.
func (r *reader) checkWildcards(h resolvedHost, members int) {
	m := h.host.spec.Member
	if members == 1 && isUnplaced(h.spec, m.PeerURLs) {
		return
	}
	check := func(name string, urls []string) {
		for i, u := range urls {
			if isWildcard(u) && memberURLProblem(u, true) == "" {
				r.add(diag.BadMemberURL, "Unsuitable URL", h.host.argumentRange(name, i), h.host.block.place, "Argument %q: %s", name, memberURLProblem(u, false))
			}
		}
	}
	check("peer_urls", m.PeerURLs)
	check("client_urls", m.ClientURLs)
}

func (r *reader) checkMachines(hosts []resolvedHost) {
	first := map[string]resolvedHost{}
	for _, h := range hosts {
		m := machineKey(h.spec)
		if a, taken := first[m]; taken && m != "" && !areNeighbours(a, h) {
			r.add(diag.SameAddress, "Two hosts on one machine", h.host.argumentRange("address", 0), h.host.block.place, "The %s has the same address and connection: %s.", a, m)
			continue
		}
		first[m] = h
	}
}

// checkIdentities reports members with the same name in one cluster, and
// members with the same peer URL anywhere.
func (r *reader) checkIdentities(hosts []resolvedHost) {
	type identity struct{ name, cluster string }
	const anywhere = "*" // no cluster has this name
	byName, byURL := map[identity]resolvedHost{}, map[string]resolvedHost{}
	for _, h := range hosts {
		place := h.host.block.place
		name := h.spec.Member.Name
		// A host outside of all clusters may become a member of any.
		also := []string{h.cluster, ""}
		if h.cluster == "" {
			also = []string{anywhere}
		}
		for _, cluster := range also {
			if a, taken := byName[identity{name, cluster}]; taken {
				r.add(diag.SameMember, "Duplicate member name", h.host.argumentRange("name", 0), place, "The member of %s has the name %q too. Names must be unique in a cluster.", a, name)
				break
			}
		}
		for _, cluster := range []string{h.cluster, anywhere} {
			if _, taken := byName[identity{name, cluster}]; !taken {
				byName[identity{name, cluster}] = h
			}
		}
		for i, u := range h.spec.Member.PeerURLs {
			key := u
			if isUnplaced(h.spec, []string{u}) { // every unconfigured etcd has it
				key = h.cluster + " " + u
			}
			a, taken := byURL[key]
			switch {
			case taken && a.host == h.host:
				r.add(diag.SameMember, "URL given twice", h.host.argumentRange("peer_urls", i), place, "%s is already in this list.", u)
			case taken && machineKey(a.spec) != machineKey(h.spec):
				r.add(diag.SameMember, "Duplicate peer URL", h.host.argumentRange("peer_urls", i), place, "The member of %s has the peer URL %s too. Peer URLs must be unique, since they identify the members.", a, u)
			}
			if !taken {
				byURL[key] = h
			}
		}
	}
}

// checkOwnURLs reports peer URLs that seem to be client URLs, and the other way
// round.
func (r *reader) checkOwnURLs(h resolvedHost) {
	m, place := h.spec.Member, h.host.block.place
	for i, u := range m.PeerURLs {
		at := h.host.argumentRange("peer_urls", i)
		switch {
		case slices.Contains(m.ClientURLs, u):
			r.add(diag.BadMemberURL, "Same URL for peers and clients", at, place, "%s is a client URL of this member too. Use different ports for peers and clients.", u)
		case portOf(u) == clientPort:
			r.found = append(r.found, diag.Warn(diag.New(diag.SuspectURL, "Client port in a peer URL", at, place, "%s has the default port for clients. The default port for peers is %s.", u, peerPort)))
		}
	}
	for i, u := range m.ClientURLs {
		if portOf(u) == peerPort && !slices.Contains(m.PeerURLs, u) {
			r.found = append(r.found, diag.Warn(diag.New(diag.SuspectURL, "Peer port in a client URL", h.host.argumentRange("client_urls", i), place, "%s has the default port for peers. The default port for clients is %s.", u, clientPort)))
		}
	}
}

func portOf(s string) string {
	u, err := url.Parse(s)
	if err != nil {
		return ""
	}
	return u.Port()
}

// checkSchemes reports a cluster with both http and https peer URLs. hosts are those
// of its members.
func (r *reader) checkSchemes(c *cluster, hosts []resolvedHost) {
	first := ""
	for _, h := range hosts {
		if h.host.spec.Member.PeerURLs == nil && c.stated.Scheme == "" {
			continue // the host says what it has
		}
		for i, u := range h.spec.Member.PeerURLs {
			scheme, _, _ := strings.Cut(u, "://")
			if scheme != "http" && scheme != "https" {
				continue
			}
			first = cmp.Or(first, scheme)
			if scheme != first {
				r.add(diag.MixedSchemes, "Peer URLs with http and https", h.host.argumentRange("peer_urls", i), h.host.block.place,
					"%s has another scheme than other members of the cluster %q, which use %s. All peer URLs of a cluster must have the same scheme.", u, c.spec.Name, first)
			}
		}
	}
}
