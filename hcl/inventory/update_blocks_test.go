package inventory

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func TestCorrectBlocks(t *testing.T) {
	const computed = "  auth {\n    username = lower(\"OPS\")\n    password_env = \"PW\"\n  }\n"
	both := engine.MemberSpec{PeerURLs: []string{"https://a:2380"}, ClientURLs: []string{"http://a:2379"}, ListenClientURLs: []string{"http://0.0.0.0:2379", "https://0.0.0.0:2379"}}
	peers := engine.MemberSpec{ServerTLS: &engine.ServerTLS{CertFile: "/c", KeyFile: "/k", PeerCertFile: "/pc", PeerKeyFile: "/pk", PeerCAFile: "/ca", PeerClientCertAuth: true}}
	for _, c := range []struct {
		name, old, want, member, wantMember, left string
		facts                                     Facts
	}{
		{
			name: "a new tls block", facts: Facts{TLS: &engine.TLS{CAFile: "/site/pki/ca.pem", CertFile: "/keys/me.pem", KeyFile: "/keys/me.key"}},
			old:  "  scheme = \"http\" # ours\n",
			want: "  scheme = \"https\" # ours\n\n  tls {\n    ca_file   = \"pki/ca.pem\"\n    cert_file = \"/keys/me.pem\"\n    key_file  = \"/keys/me.key\"\n  }\n",
		},
		{
			name: "files on the hosts", facts: Facts{TLS: &engine.TLS{OnHosts: true, Host: engine.TLSFiles{CAFile: "/site/ca.pem"}}},
			want: "\n  tls {\n    on_hosts = true\n    ca_file  = \"/site/ca.pem\"\n  }\n",
		},
		{
			name: "a tls block stays", facts: Facts{TLS: &engine.TLS{CAFile: "/other.pem"}},
			old: "  tls { ca_file = \"./ca.pem\" }\n", want: "  tls { ca_file = \"./ca.pem\" }\n",
		},
		{
			name: "another login", facts: Facts{Auth: &engine.Auth{Username: "true", PasswordFile: "/site/pw"}},
			old:  "  auth {\n    username     = \"ops\"\n    password_env = \"PW\"\n  }\n",
			want: "  auth {\n    username      = \"true\"\n    password_file = \"pw\"\n  }\n",
		},
		{
			name: "an expression", facts: Facts{Auth: &engine.Auth{Username: "root", PasswordEnv: "PW"}}, left: "auth.username",
			old: computed, want: computed,
		},
		{
			name: "URLs", facts: Facts{Hosts: map[string]engine.MemberSpec{"a": both}},
			old: "  endpoints = [\"http://a:2379\", \"http://lb:2379\"]\n", want: "  endpoints = [\"https://a:2379\", \"http://lb:2379\"]\n",
			member:     "    peer_urls = [\"http://a:2380\"]\n    listen_client_urls = [\"http://0.0.0.0:2379\"]\n",
			wantMember: "    peer_urls = [\"https://a:2380\"]\n    listen_client_urls = [\"http://0.0.0.0:2379\", \"https://0.0.0.0:2379\"]\n",
		},
		{
			name: "TLS is turned on", facts: Facts{TLS: &engine.TLS{CAFile: "/ca"}, Hosts: map[string]engine.MemberSpec{"a": {ServerTLS: &engine.ServerTLS{CertFile: "/c", KeyFile: "/k"}}}},
			want: "\n  tls {\n    ca_file = \"/ca\"\n  }\n\n  server_tls {\n    cert_file = \"/c\"\n    key_file  = \"/k\"\n  }\n",
		},
		{
			name: "certificates of members", facts: Facts{Hosts: map[string]engine.MemberSpec{"a": peers}},
			old:  "  server_tls {\n    cert_file = \"/c\"\n    key_file  = \"/k\"\n  }\n",
			want: "  server_tls {\n    cert_file      = \"/c\"\n    key_file       = \"/k\"\n    peer_cert_file = \"/pc\"\n    peer_key_file  = \"/pk\"\n    peer_ca_file   = \"/ca\"\n  }\n",
		},
	} {
		for form, lineEnd := range map[string]string{"plain": "\n", "windows": "\r\n"} {
			t.Run(c.name+"/"+form, func(t *testing.T) {
				save := func(cluster, member string) string {
					return strings.ReplaceAll("inventory {\n  language = 1\n}\ncluster \"demo\" {\n  members = [\"a\"]\n"+cluster+"}\nhost \"a\" {\n  address = \"a\"\n  member {\n"+member+"  }\n}\n", "\n", lineEnd)
				}
				text := []byte(save(c.old, c.member))
				inv, found := Load("/site/inventory.hcl", text)
				if found.HasErrors() {
					t.Fatal(found)
				}
				facts := c.facts
				facts.Before, facts.After = inv.Hosts(inv.Clusters[0]), inv.Hosts(inv.Clusters[0])
				_, corrections := inv.Corrections("demo", facts)
				got, err := Correct(text, "demo", corrections)
				if want := save(c.want, c.wantMember); err != nil || string(got) != want {
					t.Fatalf("got %v\n%s\nwant\n%s", err, got, want)
				}
				if inv, found = Load("/site/inventory.hcl", got); found.HasErrors() {
					t.Fatal(found)
				}
				left := ""
				for _, again := range second(inv.Corrections("demo", facts)) {
					left += again.Path()
				}
				if left != c.left {
					t.Errorf("got %q left to correct, want %q", left, c.left)
				}
			})
		}
	}
}

func second[A, B any](_ A, b B) B { return b }

func TestEndpointsWithBothSchemes(t *testing.T) {
	for _, c := range []struct{ scheme, listen, want string }{
		{"https", `"http://0.0.0.0:2379", "https://0.0.0.0:2379"`, "https://a:2379"},
		{"http", `"http://0.0.0.0:2379", "https://0.0.0.0:2379"`, "http://a:2379"},
		{"https", `"http://0.0.0.0:2379", "https://0.0.0.0:2479"`, "http://a:2379"},
	} {
		inv, found := Load("inventory.hcl", []byte("inventory {\nlanguage = 1\n}\ncluster \"demo\" {\nmembers = [\"a\"]\nscheme = \""+c.scheme+
			"\"\n}\nhost \"a\" {\naddress = \"a\"\nmember {\nclient_urls = [\"http://a:2379\"]\nlisten_client_urls = ["+c.listen+"]\n}\n}\n"))
		if found.HasErrors() {
			t.Fatal(found)
		}
		if got := inv.Clusters[0].Endpoints; !slices.Equal(got, []string{c.want}) {
			t.Errorf("scheme %s, listening on %s: got %v, want %s", c.scheme, c.listen, got, c.want)
		}
	}
}

func TestCorrectSpares(t *testing.T) {
	host := func(name, scheme string) string {
		return "host \"" + name + "\" {\n  address = \"" + name + "\"\n  member { listen_client_urls = [" + scheme + "] }\n}\n"
	}
	const plain, both = `"http://0.0.0.0:2379"`, `"http://0.0.0.0:2379", "https://0.0.0.0:2379"`
	text := "inventory { language = 1 }\ncluster \"demo\" { members = [\"a\"] }\n" + host("a", both) + host("b", plain) + host("named", plain) + host("begun", both) + host("plain", plain)
	now := engine.MemberSpec{ListenClientURLs: []string{"https://0.0.0.0:2379"}}
	named := now
	named.ServerTLS = &engine.ServerTLS{CertFile: "/c", KeyFile: "/k"}
	for more, want := range map[string]string{"": "a b named begun plain", "cluster \"other\" { members = [\"b\"] }\n": "a named begun"} {
		inv, found := Load("/site/inventory.hcl", []byte(text+more))
		if found.HasErrors() {
			t.Fatal(found)
		}
		_, corrections := inv.Corrections("demo", Facts{Hosts: map[string]engine.MemberSpec{"a": now, "b": now, "named": named, "begun": now, "plain": now}})
		var got []string
		for _, c := range corrections {
			if c.Host != "" {
				got = append(got, c.Host)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("with %q: got %v, want %s", more, got, want)
		}
	}
}
