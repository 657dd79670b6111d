package probe

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// TestStallBeforeReconnect: etcd replaces the stalled connection just after the first sample.
func TestStallBeforeReconnect(t *testing.T) {
	here := netip.MustParseAddrPort("10.0.0.1:2380")
	stalled := socket{
		here: here, there: netip.MustParseAddrPort("10.0.0.2:40000"),
		queued: 505184, segments: 40, resent: 5, acknowledged: 300, unanswered: 7, backoff: 4, mtu: 9000, mss: 8948,
	}
	fresh := socket{here: here, there: netip.MustParseAddrPort("10.0.0.2:40002"), queued: 100332, segments: 7, unanswered: 7, mtu: 9000, mss: 8948}

	got := SummarizeLinks([]Sample{{peers: []socket{stalled}}, {peers: []socket{fresh}}}, func(netip.AddrPort) string { return "b" })

	want := []facts.Link{{To: "b", Segments: 7, Stalls: true, MTU: 9000, StalledSegment: 8948}}
	if !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
