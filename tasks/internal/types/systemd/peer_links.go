package systemd

import (
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// streams is how many connections each member keeps open to each peer. It receives raft's messages on them, and
// sends on those that the peer has opened. etcd's metrics call a peer active if either direction works.
const streams = 2

// peerLinks counts the connections between a member and its peers.
type peerLinks struct {
	To   map[string]int `json:"to,omitempty"`   // that it has opened, by the peer's address and port
	From map[string]int `json:"from,omitempty"` // that it has accepted, by the peer's address
}

// countLinks counts the connections that end at a peer port.
func countLinks(l engine.Look, all []proc.Link) peerLinks {
	isPeerPort := map[string]bool{}
	for _, urls := range l.Cluster.PeerURLs {
		for _, text := range urls {
			if u, err := url.Parse(text); err == nil {
				isPeerPort[u.Port()] = true
			}
		}
	}
	links := peerLinks{To: map[string]int{}, From: map[string]int{}}
	for _, c := range all {
		switch {
		case c.Accepted && isPeerPort[fmt.Sprint(c.Local.Port())]:
			links.From[c.Remote.Addr().String()]++
		case !c.Accepted && isPeerPort[fmt.Sprint(c.Remote.Port())]:
			links.To[c.Remote.String()]++
		}
	}
	return links
}

// listLost names the streams of before that now lacks. Connections from behind one address, as with NAT, are told
// apart only by their number.
func (before peerLinks) listLost(now peerLinks) (lost []string) {
	peers := 0
	for _, to := range slices.Sorted(maps.Keys(before.To)) {
		if before.To[to] < streams {
			continue
		}
		peers++
		if now.To[to] < streams {
			lost = append(lost, "to "+to)
		}
	}
	for _, from := range slices.Sorted(maps.Keys(before.From)) {
		need := streams
		if len(before.From) == 1 {
			need *= max(peers, 1)
		}
		if before.From[from] >= need && now.From[from] < need {
			lost = append(lost, "from "+from)
		}
	}
	return lost
}
