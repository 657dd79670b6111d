package inventory

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func certificatesWith(line string) string {
	return strings.Replace(certificatesBlock, "}", line+"\n}", 1)
}

func serverTLSWith(lines string) string {
	return "server_tls {\ncert_file = \"/c\"\nkey_file = \"/k\"\n" + lines + "\n}\n"
}

func TestClientCertRule(t *testing.T) {
	const yes, no, ca = "client_cert_auth = true", "client_cert_auth = false", "ca_file = \"/ca\"\n"
	for blocks, want := range map[string]engine.ClientCertRule{
		certificatesBlock:       "",
		serverTLSWith(""):       "",
		certificatesWith(yes):   engine.ClientCertsRequired,
		certificatesWith(no):    engine.ClientCertsOptional,
		serverTLSWith(ca):       engine.ClientCertsOnHTTPS,
		serverTLSWith(ca + yes): engine.ClientCertsRequired,

		"server_tls { " + no + " }":               engine.ClientCertsOptional,
		certificatesWith(yes) + serverTLSWith(""): engine.ClientCertsRequired,
		certificatesWith(yes) + serverTLSWith(no): engine.ClientCertsOptional,
		certificatesWith(no) + serverTLSWith(ca):  engine.ClientCertsOnHTTPS,
	} {
		if got := loadBlocks(t, clusterWith(blocks)).Clusters[0].ClientCerts; got != want {
			t.Errorf("got %q, want %q for:\n%s", got, want, blocks)
		}
	}
}

// TestBorrowCertificate: only members that ask for a certificate change how etcdplay connects.
func TestBorrowCertificate(t *testing.T) {
	inv := loadBlocks(t, clusterWith(certificatesBlock))
	for ca, want := range map[string]bool{"": false, "/ca": true} {
		own := engine.MemberSpec{PeerURLs: []string{"https://10.0.0.1:2380"}, ServerTLS: &engine.ServerTLS{CertFile: "/c", KeyFile: "/k", CAFile: ca}}
		got := inv.Complete("c", map[string]engine.Installation{"h1": {Member: own}}).Clusters[0]
		if got.TLS.HasCertificate() != want || got.ClientCerts != "" {
			t.Errorf("with the CA %q: got %+v and the rule %q", ca, got.TLS, got.ClientCerts)
		}
	}
}

// TestCorrectClientCerts: after a run that requires certificates, the inventory alone says so, and reaches the cluster.
func TestCorrectClientCerts(t *testing.T) {
	const dir = "/etc/ssl/certs/etcd/"
	usual := engine.ServerTLS{CertFile: dir + "server.pem", KeyFile: dir + "server-key.pem", CAFile: dir + "ca.pem", ClientCertAuth: true}
	own := engine.ServerTLS{CertFile: "/c", KeyFile: "/k", CAFile: "/ca", ClientCertAuth: true}
	for blocks, files := range map[string]engine.ServerTLS{
		certificatesBlock: usual,
		certificatesWith("client_cert_auth = false"):           usual,
		certificatesBlock + "tls {\nca_file = \"ca.pem\"\n}\n": usual,
		certificatesBlock + serverTLSWith(""):                  own,
		serverTLSWith("client_cert_auth = false"):              own,
		"scheme = \"https\"":                                   own,
	} {
		text := []byte("inventory { language = 1 }\nconnection \"ssh\" {}\n" + clusterWith(blocks))
		inv, _ := Load("/site/inventory.hcl", text)
		c, wantTLS := inv.Clusters[0], clientTLSOnHosts(files)
		facts := Facts{Members: c.Members, After: inv.Hosts(c), Created: &c, TLS: &wantTLS, Hosts: map[string]engine.MemberSpec{"h1": {ServerTLS: &files}}}
		edited, err := Correct(text, "c", second(inv.Corrections("c", facts)))
		if err != nil {
			t.Fatal(err)
		}
		inv, found := Load("/site/inventory.hcl", edited)
		if found.HasErrors() {
			t.Fatalf("%v in:\n%s", found, edited)
		}
		c = inv.Clusters[0]
		if c.ClientCerts != engine.ClientCertsRequired || c.TLS != wantTLS || inv.Hosts(c)[0].Member.ServerTLS.CAFile != files.CAFile {
			t.Errorf("got the rule %q and %+v from:\n%s", c.ClientCerts, c.TLS, edited)
		}
		if left := second(inv.Corrections("c", facts)); len(left) > 0 {
			t.Errorf("a second edit would write %v into:\n%s", left, edited)
		}
	}
}

// TestBorrowWithoutCertificatesBlock: an inventory that is locked out borrows a certificate, and no other does.
func TestBorrowWithoutCertificatesBlock(t *testing.T) {
	const (
		https, id = "scheme = \"https\"\ntls { ca_file = \"/own-ca\" }\n", "id = \"cdf818194e3a8c32\"\n"
		direct    = "https://10.0.0.1:2379"
	)
	silent, requires := https+serverTLSWith(""), https+serverTLSWith(`ca_file = "/ca"`)
	named := engine.TLS{OnHosts: true, Host: engine.TLSFiles{CAFile: "/ca", CertFile: "/c", KeyFile: "/k"}}
	stated := engine.TLS{CAFile: "/own-ca"}
	for _, c := range []struct {
		name, blocks, ca, listener string
		want                       engine.TLS
	}{
		{"unedited after bootstrap", silent, "/ca", direct, named},
		{"without server_tls", https, "/ca", direct, engine.TLS{OnHosts: true}},
		{"interrupted enable-tls", requires + id, "/ca", "https://0.0.0.0:2379", named},
		{"the members ask for none", requires, "", direct, stated},
		{"an existing cluster", silent + id, "/ca", direct, stated},
		{"opted out", https + serverTLSWith("client_cert_auth = false"), "/ca", direct, stated},
		{"a load balancer", requires + `endpoints = ["https://lb:2379"]`, "/ca", direct, stated},
		{"a proxy on the host", requires, "/ca", "https://127.0.0.1:2379", stated},
		{"a proxy on another port", requires, "/ca", "https://10.0.0.1:12379", stated},
		{"a client certificate", strings.Replace(requires, `{ ca_file = "/own-ca" }`, "{\ncert_file = \"/a\"\nkey_file = \"/b\"\n}", 1), "/ca", direct, engine.TLS{CertFile: "/a", KeyFile: "/b"}},
	} {
		own := engine.MemberSpec{
			PeerURLs: []string{"https://10.0.0.1:2380"}, ClientURLs: []string{direct}, ListenClientURLs: []string{c.listener},
			ServerTLS: &engine.ServerTLS{CertFile: "/c", KeyFile: "/k", CAFile: c.ca},
		}
		inv := loadBlocks(t, clusterWith(c.blocks))
		if got := inv.Complete("c", map[string]engine.Installation{"h1": {Member: own}}).Clusters[0].TLS; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
