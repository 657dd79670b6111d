package gather

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func TestDirectClientURLs(t *testing.T) {
	direct := []string{"http://10.0.0.1:2379", "http://a.example:2379", "http://127.0.0.1:2379"}
	balanced := []string{"http://10.0.0.254:2379", "http://balancer.example:2379"}
	hosts := []engine.HostSpec{
		{Name: "a", Member: engine.MemberSpec{PeerURLs: []string{"http://a.example:2380"}, ClientURLs: slices.Concat(balanced, direct)}},
		{Name: "b", Member: engine.MemberSpec{ClientURLs: []string{balanced[0], direct[2]}}},
	}
	if got := listDirectClientURLs(hosts[0], hosts); !slices.Equal(got, direct) {
		t.Errorf("got %q, want %q", got, direct)
	}
}
