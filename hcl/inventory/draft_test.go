package inventory

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestDraft writes the inventory of a cluster and reads it again: it has the
// members as they were given.
func TestDraft(t *testing.T) {
	plain := engine.MemberSpec{Name: "a1", PeerURLs: []string{"http://10.0.0.1:2380"}, ClientURLs: []string{"http://10.0.0.1:2379"}}
	odd := engine.MemberSpec{Name: "odd ${name}", PeerURLs: []string{"https://etcd2.example.com:7001"}, ClientURLs: []string{"https://etcd2.example.com:4001", "https://10.0.0.2:4001"}}
	odd.Name = strings.ReplaceAll(odd.Name, " ", "_")
	secure := engine.MemberSpec{Name: "b1", PeerURLs: []string{"https://[fd00::1]:2380"}, ClientURLs: []string{"https://[fd00::1]:2379"}}
	fresh := engine.MemberSpec{PeerURLs: []string{"http://10.0.0.9:2380"}}
	for _, c := range []struct {
		name    string
		draft   Draft
		members []string // names of hosts
		absent  string
	}{
		{"plain", Draft{Name: "c", ID: "beef", User: "core", Members: []engine.MemberSpec{plain, fresh}}, []string{"a1", "10.0.0.9"}, "member {"},
		{"odd", Draft{
			Name: "c", ID: "beef", User: "root", Members: []engine.MemberSpec{odd, secure},
			TLS: engine.TLS{CAFile: "/ca"}, Auth: engine.Auth{Username: "root", PasswordEnv: "P"},
		}, []string{"etcd2.example.com", "b1"}, "become"},
	} {
		t.Run(c.name, func(t *testing.T) {
			src, err := c.draft.Write()
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(string(src), c.absent) {
				t.Errorf("needless %q:\n%s", c.absent, src)
			}
			inv, found := Load("/site/inventory.hcl", src)
			if found.HasErrors() {
				t.Fatal(found)
			}
			cluster := inv.Clusters[0]
			if cluster.ID != "beef" || !slices.Equal(cluster.Members, c.members) || cluster.TLS != c.draft.TLS || cluster.Auth != c.draft.Auth {
				t.Errorf("cluster %+v of\n%s", cluster, src)
			}
			for i, h := range inv.Hosts(cluster) {
				want := c.draft.Members[i]
				if want.Name != "" && h.Member.Name != want.Name || !slices.Equal(h.Member.PeerURLs, want.PeerURLs) ||
					want.ClientURLs != nil && !slices.Equal(h.Member.ClientURLs, want.ClientURLs) || h.Connection.User != c.draft.User {
					t.Errorf("host %+v, want the member %+v, of\n%s", h, want, src)
				}
			}
		})
	}
	twice := plain
	twice.Name, twice.PeerURLs = "a2", []string{"http://10.0.0.1:3380"}
	if _, err := (Draft{Name: "c", ID: "beef", Members: []engine.MemberSpec{plain, twice}}).Write(); err != nil {
		t.Errorf("two members on one machine: %v", err)
	}
}

// TestDraftOfInstalled writes the inventory of a cluster whose hosts were read: it states
// everything, and no plan has to read it again.
func TestDraftOfInstalled(t *testing.T) {
	d := Draft{Name: "c", ID: "beef", User: "core", Identities: []string{"/keys/id"}, TLS: engine.TLS{CAFile: "/ca", CertFile: "/c", KeyFile: "/k"}, Found: map[string]engine.Installation{}}
	for name, address := range map[string]string{"node-1": "10.0.0.1", "node-2": "10.0.0.2"} {
		d.Found["etcd-"+name] = installed(name, address)
	}
	for _, name := range []string{"1", "2", "3"} {
		m := installed("node-"+name, "10.0.0."+name).Member
		d.Members = append(d.Members, engine.MemberSpec{Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}
	src, err := d.Write()
	if err != nil {
		t.Fatal(err)
	}
	inv, found := Load("/site/inventory.hcl", src)
	if found.HasErrors() || inv.NeedsHosts("c") {
		t.Fatalf("findings %v, or something is missing in\n%s", found, src)
	}
	c := inv.Clusters[0]
	if c.Unit != "etcd.service" || c.EnvFile != "/etc/etcd.env" || c.DataDir != "/data/etcd" || c.Group != "wheel" || c.Token != "k8s" {
		t.Errorf("got %+v", c)
	}
	for i, h := range inv.Hosts(c) {
		name := "node-" + string(rune('1'+i))
		if want := installed(name, "10.0.0."+string(rune('1'+i))).Member; !equalMembers(h.Member, want) {
			t.Errorf("%s: got %+v, want %+v, of\n%s", h.Name, h.Member, want, src)
		}
	}
	if n := strings.Count(string(src), "could not be read"); n != 1 {
		t.Errorf("%d hosts could not be read, want 1, in\n%s", n, src)
	}
}

// TestDraftOfOddName has a member whose name has characters that Go and HCL escape differently.
func TestDraftOfOddName(t *testing.T) {
	const name = "a\x1b[2J\a\x7f${b}"
	d := Draft{Name: "c", ID: "1", Members: []engine.MemberSpec{{Name: name, PeerURLs: []string{"http://10.0.0.1:2380"}, ClientURLs: []string{"http://10.0.0.1:2379"}}}}
	if _, err := d.Write(); err == nil || !strings.Contains(err.Error(), "it has a control character") {
		t.Errorf("got %v", err)
	}
}

// TestDraftOfUnusualURLs has what etcd accepts: a Unix socket, an underscore and a last dot in a name, and TLS
// for peers only.
func TestDraftOfUnusualURLs(t *testing.T) {
	m := engine.MemberSpec{
		Name: "a", PeerURLs: []string{"https://etcd_1.example.:2380"}, ClientURLs: []string{"http://etcd_1:2379"},
		ListenClientURLs: []string{"unix:///run/etcd.sock", "http://0.0.0.0:2379"}, ServerTLS: &engine.ServerTLS{PeerCertFile: "/c", PeerKeyFile: "/k"},
	}
	src, err := Draft{Name: "c", Members: []engine.MemberSpec{m}, Found: map[string]engine.Installation{"a": {Member: m}}}.Write()
	if err != nil || !strings.Contains(string(src), `["http://0.0.0.0:2379"]`) || !strings.Contains(string(src), "peer_cert_file") {
		t.Errorf("got %v\n%s", err, src)
	}
}
