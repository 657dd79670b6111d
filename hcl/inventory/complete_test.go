package inventory

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/etcdplay/etcdplay/engine"
)

const addressesOnly = head + `cluster "c" {
  members = ["node-1", "node-2", "node-3"]
}
host "node-1" { address = "10.0.0.1" }
host "node-2" { address = "10.0.0.2" }
host "node-3" { address = "node-3.example" }
host "node-4" { address = "10.0.0.4" }
host "node-5" { address = "node-5.example" }
`

// installed is the installation of a member, whose host is called name and reached at
// address.
func installed(name, address string) engine.Installation {
	return engine.Installation{
		Unit: "etcd.service", Running: true, Layout: "debian", EnvFile: "/etc/etcd.env", DataDir: "/data/etcd", User: "root", Group: "wheel", Token: "k8s",
		Member: engine.MemberSpec{
			Name: "etcd-" + name, PeerURLs: []string{"https://" + address + ":3380"}, ClientURLs: []string{"https://" + address + ":3379"},
			ListenPeerURLs: []string{"https://" + address + ":3380"}, ListenClientURLs: []string{"https://" + address + ":3379", "https://127.0.0.1:3379"},
			ServerTLS: &engine.ServerTLS{CertFile: "/etc/ssl/member-" + name + ".pem", KeyFile: "/etc/ssl/member-" + name + "-key.pem", CAFile: "/etc/ssl/ca.pem", ClientCertAuth: true},
		},
	}
}

func TestComplete(t *testing.T) {
	before, found := load(t, addressesOnly)
	if found.HasErrors() || !before.NeedsHosts("c") {
		t.Fatalf("needs hosts: %v, findings %v", before.NeedsHosts("c"), found)
	}
	inv := before.Complete("c", map[string]engine.Installation{"node-1": {}, "node-2": installed("node-2", "10.0.0.2")})
	c := choose(t, inv, "")
	want := engine.Cluster{
		Name: "c", Token: "k8s", API: 3, Scheme: "https", Layout: "debian", Unit: "etcd.service", Dropin: "20-clct-etcd-member.conf",
		EnvFile: "/etc/etcd.env", DataDir: "/data/etcd", User: "root", Group: "wheel", Members: []string{"node-1", "node-2", "node-3"},
		Endpoints:   []string{"https://10.0.0.1:3379", "https://10.0.0.2:3379", "https://node-3.example:3379"},
		RemoveRoots: []string{"/data/etcd", "/data/etcd.*"},
		ReadFrom: map[string]string{
			"unit": "node-2", "layout": "node-2", "env_file": "node-2", "data_dir": "node-2", "user": "node-2", "group": "node-2", "token": "node-2", "scheme": "node-2",
		},
	}
	if d := cmp.Diff(want, c); d != "" {
		t.Errorf("cluster (-want +got):\n%s", d)
	}
	hosts := inv.Hosts(c)
	for i, address := range []string{"10.0.0.1", "10.0.0.2"} {
		if d := cmp.Diff(installed(hosts[i].Name, address).Member, hosts[i].Member); d != "" {
			t.Errorf("%s (-want +got):\n%s", hosts[i].Name, d)
		}
	}
	named := installed("node-5", "node-5.example").Member
	if d := cmp.Diff(named, hosts[4].Member); d != "" {
		t.Errorf("a host with a name for its address (-want +got):\n%s", d)
	}
	if want := "unit = etcd.service, layout = debian, env_file = /etc/etcd.env, data_dir = /data/etcd, user = root, group = wheel, token = k8s, scheme = https, settings of 3 members"; inv.Read != want {
		t.Errorf("got %q, want %q", inv.Read, want)
	}
	if before.Clusters[0].DataDir != "/var/lib/etcd" || before.Hosts(before.Clusters[0])[1].Member.Name != "node-2" {
		t.Error("the inventory itself has changed")
	}
}

// TestCompleteKeepsStated has an inventory and hosts that differ in everything.
func TestCompleteKeepsStated(t *testing.T) {
	src := strings.Replace(addressesOnly, "cluster \"c\" {", `cluster "c" {
  token    = "t"
  scheme   = "http"
  layout   = "etcd-member"
  unit     = "u.service"
  dropin   = "d.conf"
  data_dir = "/d/d"
  user     = "u"
  group    = "g"
  endpoints = ["http://10.0.0.9:1"]`, 1)
	src = strings.Replace(src, `address = "10.0.0.1" }`, `
  address = "10.0.0.1"
  member {
    name               = "n"
    peer_urls          = ["http://10.0.0.1:1"]
    client_urls        = ["http://10.0.0.1:2"]
    listen_peer_urls   = ["http://10.0.0.1:3"]
    listen_client_urls = ["http://10.0.0.1:4"]
  }
}`, 1)
	before, found := load(t, src)
	if found.HasErrors() || before.StatedUnit("c") != "u.service" {
		t.Fatal(found)
	}
	inv := before.Complete("c", map[string]engine.Installation{"node-1": installed("node-1", "10.0.0.1")})
	c := choose(t, inv, "")
	want := choose(t, before, "")
	want.ReadFrom = map[string]string{}
	if d := cmp.Diff(want, c); d != "" {
		t.Errorf("cluster (-want +got):\n%s", d)
	}
	own := inv.Hosts(c)[0].Member
	own.ServerTLS = nil
	if d := cmp.Diff(before.Hosts(want)[0].Member, own); d != "" {
		t.Errorf("member (-want +got):\n%s", d)
	}
}

func TestModel(t *testing.T) {
	for name, c := range map[string]struct {
		host engine.HostSpec // of the model
		u    string
		h    engine.HostSpec
		want string // peer URL and listen URL
	}{
		"an address":              {engine.HostSpec{Name: "a", Address: "10.0.0.1"}, "http://10.0.0.1:2380", engine.HostSpec{Name: "b", Address: "10.0.0.2"}, "http://10.0.0.2:2380 http://10.0.0.2:2380"},
		"IPv6":                    {engine.HostSpec{Name: "a", Address: "fd00::1"}, "http://[fd00::1]:2380", engine.HostSpec{Name: "b", Address: "fd00::2"}, "http://[fd00::2]:2380 http://[fd00::2]:2380"},
		"a name":                  {engine.HostSpec{Name: "a", Address: "a.example"}, "http://a.example:2380", engine.HostSpec{Name: "b", Address: "b.example"}, "http://b.example:2380 http://b.example:2380"},
		"a name for clients":      {engine.HostSpec{Name: "a", Address: "10.0.0.1"}, "http://a.etcd.local:2380", engine.HostSpec{Name: "b", Address: "10.0.0.2"}, "http://b.etcd.local:2380 http://10.0.0.2:2380"},
		"a name of its own":       {engine.HostSpec{Name: "a", Address: "10.0.0.1"}, "http://first.local:2380", engine.HostSpec{Name: "b", Address: "10.0.0.2"}, "http://10.0.0.2:2380 http://10.0.0.2:2380"},
		"an address of a sandbox": {engine.HostSpec{Name: "a", Address: "127.0.7.1"}, "http://127.0.7.1:2380", engine.HostSpec{Name: "b", Address: "127.0.7.2"}, "http://127.0.7.2:2380 http://127.0.7.2:2380"},
		"a name with a number":    {engine.HostSpec{Name: "node-1", Address: "10.0.0.1"}, "http://etcd1.local:2380", engine.HostSpec{Name: "node-2", Address: "10.0.0.2"}, "http://etcd2.local:2380 http://10.0.0.2:2380"},
		"a name in a longer one":  {engine.HostSpec{Name: "a", Address: "10.0.0.1"}, "http://data.local:2380", engine.HostSpec{Name: "b", Address: "10.0.0.2"}, "http://10.0.0.2:2380 http://10.0.0.2:2380"},
	} {
		m := newModel(c.host, nil, map[string]engine.Installation{c.host.Name: {Member: engine.MemberSpec{PeerURLs: []string{c.u}, ListenPeerURLs: []string{c.u}}}})
		out := m.memberFor(c.h)
		if got := strings.Join(append(append([]string{}, out.PeerURLs...), out.ListenPeerURLs...), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestDefaultsFollowLayout checks that only Container Linux serves the port of old clients,
// and that a name does not become all addresses.
func TestDefaultsFollowLayout(t *testing.T) {
	for layout, want := range map[string]string{
		"etcd-member": "http://node-3.example:2379 http://0.0.0.0:4001",
		"debian":      "http://node-3.example:2379",
		"other":       "http://node-3.example:2379",
	} {
		inv, found := load(t, strings.Replace(addressesOnly, "cluster \"c\" {", "cluster \"c\" {\n  layout = \""+layout+"\"", 1))
		if found.HasErrors() {
			t.Fatal(found)
		}
		if got := strings.Join(inv.Hosts(inv.Clusters[0])[2].Member.ListenClientURLs, " "); got != want {
			t.Errorf("%s: got %s, want %s", layout, got, want)
		}
	}
}
