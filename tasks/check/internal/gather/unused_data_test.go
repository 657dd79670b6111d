package gather

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

func TestDataOfStoppedNeighbourIsNotUnused(t *testing.T) {
	host := &facts.Host{DataDir: "/var/lib/etcd-events", Neighbours: facts.Neighbours{Dirs: []string{"/var/lib/etcd"}}}
	h := &hostReader{Host: host, seen: &inspect.Host{}}
	got := h.listUnclaimedDirs([]string{"/var/lib/etcd/member/wal", "/var/lib/etcd-events/member/wal", "/var/lib/etcd-events/restored/member/wal"})
	if want := []string{"/var/lib/etcd-events/restored"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestMayBeMeant(t *testing.T) {
	const own = "http://10.0.0.1:2380"
	stored := func(revision int64, peerURL string) memberdata.Observation {
		return memberdata.Observation{Outline: &memberdata.Outline{Revision: revision, Members: []memberdata.OutlineMember{{PeerURLs: []string{peerURL}}}}}
	}
	for name, c := range map[string]struct {
		data memberdata.Observation
		want bool
	}{
		"restored":               {stored(21, own), true},
		"restored with defaults": {stored(21, "http://localhost:2380"), true},
		"not read":               {memberdata.Observation{}, true},
		"left by a package":      {stored(1, "http://localhost:2380"), false},
		"of a second cluster":    {stored(21, "http://10.0.0.1:2382"), false},
		"in use":                 {memberdata.Observation{Locked: true}, false},
	} {
		if got := mayBeMeant(c.data, []string{own}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
