package factstest

import (
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
)

// Healthy is what is observed of a healthy cluster of n members, named a, b, c, …, with an
// inventory.
func Healthy(n int, now time.Time) facts.Facts {
	f := facts.Facts{
		Endpoints: []string{"https://10.0.0.1:2379"}, Now: now, ClientUntil: now.AddDate(1, 0, 0),
		Client: engine.Cluster{Name: "prod", Unit: "etcd.service", DataDir: "/var/lib/etcd", TLS: engine.TLS{CAFile: "ca.pem", CertFile: "me.pem", KeyFile: "me-key.pem"}},

		Cluster: world.Cluster{Known: true, ID: "c1", Leader: "1", Version: "3.7.0", ClientOptions: "--cacert=ca.pem"},
	}
	for i := range n {
		name, address := string(rune('a'+i)), fmt.Sprintf("10.0.0.%d", i+1)
		id := fmt.Sprint(i + 1)
		client, peer := "https://"+address+":2379", "https://"+address+":2380"
		f.Cluster.Members = append(f.Cluster.Members, world.Member{
			ID: id, Name: name, Host: name, PeerURLs: []string{peer}, ClientURLs: []string{client}, Health: world.Healthy, Standing: world.Serves, Version: "3.7.5",
		})
		shown := trust.Certificate{URL: client, Names: address, Until: now.AddDate(1, 0, 0), Authority: "CN=ca", AuthorityUntil: now.AddDate(9, 0, 0)}
		toPeers := shown
		toPeers.URL, toPeers.Peer = peer, true
		f.Members = append(f.Members, examine.MemberFacts{
			ID: id, URL: client, Size: 600 << 20, InUse: 500 << 20, Quota: 2 << 30, Certificates: []trust.Certificate{shown, toPeers},
			ClockMin: -900 * time.Millisecond, ClockMax: 200 * time.Millisecond, Running: 100 * time.Hour, LeaderChanges: 2, Keys: 5000, Revisions: 4000,
			Fsync: examine.Latency{P99: 4 * time.Millisecond, Count: 1e6}, Commit: examine.Latency{P99: 9 * time.Millisecond, Count: 1e6},
		})
		f.InventoryHosts = append(f.InventoryHosts, engine.HostSpec{Name: name, Address: address, Connection: engine.Connection{Kind: "ssh", User: "core", Become: "sudo"}})
		f.Hosts = append(f.Hosts, &facts.Host{Name: name, Unit: "etcd.service", State: "active", AtBoot: true, DataDir: "/var/lib/etcd", Free: 20 << 30, FreeKnown: true})
	}
	return f
}
