package inventory

import (
	"fmt"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func loadBlocks(t *testing.T, blocks string) *Inventory {
	t.Helper()
	inv, found := Load("/site/inventory.hcl", []byte("inventory {\n language = 1\n}\nconnection \"ssh\" {}\n"+blocks))
	if found.HasErrors() {
		t.Fatal(found)
	}
	return inv
}

func hostWithMember(n int, member string) string {
	return fmt.Sprintf("host \"h%d\" {\n address = \"10.0.0.%[1]d\"\n member {\n%s\n}\n}\n", n, member)
}

func TestSharedClientURL(t *testing.T) {
	const balancer = "client_urls = [\"http://lb:2379\"]\n"
	inv := loadBlocks(t, `cluster "c" { members = ["h1", "h2", "h3"] }`+"\n"+
		hostWithMember(1, balancer+`listen_client_urls = ["http://0.0.0.0:3379"]`)+
		hostWithMember(2, balancer+`listen_client_urls = ["http://127.0.0.1:2379", "http://10.9.0.2:2379"]`)+
		hostWithMember(3, `client_urls = ["http://lb:2379", "http://h3:2379"]`))
	want := []string{"http://10.0.0.1:3379", "http://10.9.0.2:2379", "http://h3:2379"}
	if got := inv.Clusters[0].Endpoints; !slices.Equal(got, want) {
		t.Errorf("got the endpoints %v, want %v", got, want)
	}
}

// TestDefaultIdentities has two clusters with the same URLs. A restore must not open them to the network.
func TestDefaultIdentities(t *testing.T) {
	for _, name := range []string{"localhost", "0.0.0.0"} {
		urls := fmt.Sprintf("peer_urls = [\"http://%s:2380\"]\nclient_urls = [\"http://%[1]s:2379\"]", name)
		inv := loadBlocks(t, "cluster \"a\" { members = [\"h1\"] }\ncluster \"b\" { members = [\"h2\"] }\n"+hostWithMember(1, urls)+hostWithMember(2, urls))
		m := inv.Hosts(inv.Clusters[0])[0].Member
		if !slices.Equal(m.ListenPeerURLs, m.PeerURLs) || !slices.Equal(m.ListenClientURLs, m.ClientURLs) {
			t.Errorf("%s: got the member %+v, want it to listen on what it advertises", name, m)
		}
	}
}

// TestUnplacedIsNoModel holds that a spare host gets URLs of its own, and not those that mean any machine.
func TestUnplacedIsNoModel(t *testing.T) {
	for _, u := range []string{"http://localhost:2380", "http://0.0.0.0:2380"} {
		inv := loadBlocks(t, "cluster \"c\" { members = [\"h1\"] }\n"+hostWithMember(1, "")+hostWithMember(2, ""))
		inv = inv.Complete("c", map[string]engine.Installation{"h1": {Member: engine.MemberSpec{PeerURLs: []string{u}}}})
		hosts := inv.Hosts(inv.Clusters[0])
		got := slices.Concat(hosts[0].Member.PeerURLs, hosts[1].Member.PeerURLs)
		if want := []string{u, "http://10.0.0.2:2380"}; !slices.Equal(got, want) {
			t.Errorf("got the peer URLs %v, want %v", got, want)
		}
	}
}
