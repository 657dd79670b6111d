package world

import (
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// etcd computes a member's ID from its first peer URLs and the token, and the cluster's ID from those of its first
// members. So every etcd that was first started without settings has the same IDs, and stays listed with
// http://localhost:2380 whatever its settings say later.

// LoopbackPeer is the ID of the check that the members of a cluster do not mix loopback peer URLs with others.
const LoopbackPeer = "peers-can-connect"

// IsOwnName reports whether the host of a URL is any machine's name for itself, or means all its addresses.
func IsOwnName(host string) bool {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return strings.EqualFold(host, "localhost")
	}
	return ip.IsLoopback() || ip.IsUnspecified()
}

// AreDefaultURLs reports whether there are URLs, and all have a name that installations use by default. Other loopback
// addresses, such as those of a sandbox, were chosen to tell members apart.
func AreDefaultURLs(urls []string) bool {
	return haveOnlyHosts(urls, func(host string) bool {
		return slices.Contains([]string{"localhost", "127.0.0.1", "::1", "0.0.0.0", "::"}, host)
	})
}

func haveOnlyHosts(urls []string, fits func(host string) bool) bool {
	fitting := lists.Count(urls, func(text string) bool {
		u, err := url.Parse(text)
		return err == nil && fits(u.Hostname())
	})
	return len(urls) > 0 && fitting == len(urls)
}

// HasDefaultIdentity reports whether the cluster is a single member whose entry does not say on which machine it runs.
func (c *Cluster) HasDefaultIdentity() bool {
	return len(c.Members) == 1 && AreDefaultURLs(c.Members[0].PeerURLs)
}

// checkLoopbackPeers refuses an addition if the new member would look for a peer on its own machine, or the others for
// the new one on theirs. Otherwise it returns nil.
func (c *Cluster) checkLoopbackPeers(a Addition) []Check {
	if !c.Known || len(a.PeerURLs) == 0 {
		return nil
	}
	isNewLocal := haveOnlyHosts(a.PeerURLs, IsOwnName)
	for _, m := range c.Members {
		isLocal := haveOnlyHosts(m.PeerURLs, IsOwnName)
		switch {
		case isLocal && !isNewLocal:
			return []Check{{
				ID:   LoopbackPeer,
				Text: fmt.Sprintf("%s is listed with the peer URL %s, at which %s cannot reach it", m.Label(), strings.Join(m.PeerURLs, ", "), a.Name),
				Help: "write the address of its host into peer_urls and listen_peer_urls in the inventory, and run the playbook change-address first",
			}}
		case isNewLocal && !isLocal && len(m.PeerURLs) > 0:
			return refuseLoopback(a.Name, a.PeerURLs)
		}
	}
	return nil
}

// CheckLoopbackPeers refuses an initial cluster in which only some members have loopback peer URLs. Otherwise it returns
// nil, also for a text that cannot be parsed.
func CheckLoopbackPeers(initialCluster string) []Check {
	members, _ := ParseInitialCluster(initialCluster)
	local := lists.Filter(slices.Sorted(maps.Keys(members)), func(name string) bool { return haveOnlyHosts(members[name], IsOwnName) })
	if len(local) == 0 || len(local) == len(members) {
		return nil
	}
	return refuseLoopback(local[0], members[local[0]])
}

func refuseLoopback(name string, peerURLs []string) []Check {
	return []Check{{
		ID:   LoopbackPeer,
		Text: fmt.Sprintf("%s would get the peer URL %s, at which members on other hosts cannot reach it", name, strings.Join(peerURLs, ", ")),
		Help: "write the address of its host into peer_urls and listen_peer_urls in the inventory",
	}}
}
