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
func IsOwnName(host string) bool { return IsLoopback(host) || isUnspecified(host) }

// IsLoopback reports whether the host of a URL is localhost or any loopback address.
func IsLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero address
	return ip.IsLoopback() || IsLocalhost(host)
}

// IsLocalhost reports whether the host of a URL is localhost or one of its two addresses. Other loopback addresses can
// each belong to one member, as in a sandbox.
func IsLocalhost(host string) bool {
	return strings.EqualFold(host, "localhost") || host == "127.0.0.1" || host == "::1"
}

func isUnspecified(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name gives the zero address
	return ip.Unmap().IsUnspecified()
}

// AreDefaultURLs reports whether there are URLs, and all have a name that installations use by default. Other loopback
// addresses, such as those of a sandbox, were chosen to tell members apart.
func AreDefaultURLs(urls []string) bool {
	return haveOnlyHosts(urls, func(host string) bool {
		return IsLocalhost(host) || isUnspecified(host)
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

// isOutOfReach reports whether a member has only loopback peer URLs, and another one is on a different machine. A DNS
// name can stand for a loopback address too, so it counts as a different machine only beside default URLs.
func isOutOfReach(peerURLs, from []string) bool {
	if len(from) == 0 || haveOnlyHosts(from, IsOwnName) {
		return false
	}
	if haveOnlyHosts(from, isDNSName) {
		return AreDefaultURLs(peerURLs)
	}
	return haveOnlyHosts(peerURLs, IsOwnName)
}

func isDNSName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil
}

// checkLoopbackPeers refuses an addition if the new member would look for a peer on its own machine, or the others for
// the new one on theirs. Otherwise it returns nil.
func (c *Cluster) checkLoopbackPeers(a Addition) []Check {
	if !c.Known || len(a.PeerURLs) == 0 {
		return nil
	}
	for _, m := range c.Members {
		switch {
		case isOutOfReach(m.PeerURLs, a.PeerURLs):
			return []Check{{
				ID:   LoopbackPeer,
				Text: fmt.Sprintf("%s is listed with the peer URL %s, at which %s cannot reach it", m.Label(), strings.Join(m.PeerURLs, ", "), a.Name),
				Help: "write the address of its host into peer_urls and listen_peer_urls in the inventory, and run the playbook change-address first",
			}}
		case isOutOfReach(a.PeerURLs, m.PeerURLs):
			return refuseLoopback(a.Name, a.PeerURLs)
		}
	}
	return nil
}

// CheckLoopbackPeers refuses an initial cluster in which only some members have loopback peer URLs. Otherwise it returns
// nil, also for a text that cannot be parsed.
func CheckLoopbackPeers(initialCluster string) []Check {
	members, _ := ParseInitialCluster(initialCluster)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		for _, other := range members {
			if isOutOfReach(members[name], other) {
				return refuseLoopback(name, members[name])
			}
		}
	}
	return nil
}

func refuseLoopback(name string, peerURLs []string) []Check {
	return []Check{{
		ID:   LoopbackPeer,
		Text: fmt.Sprintf("%s would get the peer URL %s, at which members on other hosts cannot reach it", name, strings.Join(peerURLs, ", ")),
		Help: "write the address of its host into peer_urls and listen_peer_urls in the inventory",
	}}
}
