package probe

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

const (
	// delayedAck is how long Linux may hold back an acknowledgement. etcd's streams carry data in one direction only,
	// so the kernel's smoothed round-trip time includes it.
	delayedAck = 40 * time.Millisecond
	// stalledBackoff is how often in a row a segment is sent in vain before its connection counts as stalled.
	stalledBackoff = 2
)

// ListEndpoints returns the host's own ends of its connections with peers.
func ListEndpoints(samples []Sample) (endpoints []netip.AddrPort) {
	for _, s := range samples {
		for _, c := range s.peers {
			endpoints = append(endpoints, c.here)
		}
	}
	return endpoints
}

// SummarizeLinks sums the connections with peers by host. hostAt returns "" for the other end of a connection that
// belongs to no other host. A stall in any sample counts, because etcd replaces a stalled connection every five
// seconds, and the new connection shows no stall for a second or more.
func SummarizeLinks(samples []Sample, hostAt func(netip.AddrPort) string) (links []facts.Link) {
	type ends struct{ here, there netip.AddrPort }
	byHost, earlier := map[string]facts.Link{}, map[ends]socket{}
	roundTrips := map[string][]time.Duration{}
	for i, s := range samples {
		for _, c := range s.peers {
			before, to := earlier[ends{c.here, c.there}], hostAt(c.there)
			earlier[ends{c.here, c.there}] = c
			if to == "" {
				continue
			}
			if i == 0 {
				before = c // so its counters add nothing, but a stall counts
			}
			link := byHost[to]
			link.Segments += max(c.segments-before.segments, 0)
			link.Resent += max(c.resent-before.resent, 0)
			if c.acknowledged > before.acknowledged { // else its round-trip time is old
				link.Flows = true
				roundTrips[to] = append(roundTrips[to], max(c.shortest, c.smoothed-delayedAck))
			}
			// A peer that does not read also causes a backoff, but it acknowledges what was sent.
			if c.unanswered > 0 && c.backoff >= stalledBackoff {
				link.Stalls = true
				link.MTU = int(c.mtu)
				link.StalledSegment = max(link.StalledSegment, int(min(c.queued, c.mss)))
			}
			byHost[to] = link
		}
	}
	for _, to := range slices.Sorted(maps.Keys(byHost)) {
		link := byHost[to]
		link.To = to
		if measured := slices.Sorted(slices.Values(roundTrips[to])); len(measured) > 0 {
			link.RoundTrip = measured[len(measured)/2]
		}
		links = append(links, link)
	}
	return links
}
