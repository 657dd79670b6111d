package configure

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// TestMemberWithoutSettings configures an etcd that has only its defaults, as a restore does.
func TestMemberWithoutSettings(t *testing.T) {
	peers, clients := []string{"http://localhost:2380"}, []string{"http://localhost:2379"}
	w := world.World{Cluster: world.Cluster{Known: true, Members: []world.Member{{Name: "default", PeerURLs: peers}}}}
	for listen, want := range map[string]string{
		clients[0]:            "initial-cluster initial-cluster-state",
		"http://0.0.0.0:2379": "listen-client-urls advertise-client-urls initial-cluster initial-cluster-state",
	} {
		a := args{
			Member:         &etcdclient.ViaMember{Name: "default", PeerURLs: peers, ClientURLs: clients, ListenPeerURLs: peers, ListenClientURLs: []string{listen}},
			InitialCluster: new("default=" + peers[0]), State: new("existing"),
		}
		h := install("n1", map[string]string{packaged: "[Service]\nExecStart=/usr/bin/etcd\n"})
		s, err := observe(t.Context(), look(h), a)
		if got := strings.Join(s.Settings, " "); err != nil || got != want {
			t.Fatalf("got changes of %q (%s, %v), want %q", got, s.Problem, err, want)
		}
		checks := guard("n1", a, s, &w).Checks
		if !slices.ContainsFunc(checks, func(c world.Check) bool { return c.ID == "Q16" && c.Holds }) {
			t.Errorf("got %+v, want Q16 to hold", checks)
		}
	}
}
