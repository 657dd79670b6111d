package eval

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// The hosts a to e have http. a leads, c is down, and the member x has no host.
func TestDecisionsOnHosts(t *testing.T) {
	hosts := map[string]cty.Value{"localhost": HostValue(engine.HostSpec{Name: "localhost"})}
	for _, n := range []string{"a", "b", "c", "d", "e"} {
		hosts[n] = HostValue(engine.HostSpec{Name: n, Address: n + ".example", Member: engine.MemberSpec{
			Name: n, PeerURLs: []string{"http://" + n + ":2"}, ClientURLs: []string{"http://" + n + ":1"}, ListenClientURLs: []string{"http://localhost:1"},
		}})
	}
	names := map[string]cty.Value{"host": cty.MapVal(hosts)}
	for _, local := range [][2]string{
		{"members", `etcd::with_hosts([for n in ["a", "b", "c", "x"] : {
			id = n, name = "m${n}", peer_urls = ["https://${n}:2"], client_urls = ["listed"], started = true, learner = false }], host)`},
		{"health", `{ leader_id = "a", members = [for m in members : merge(m, { serves = m.id != "c", learner = m.id != "a" })] }`},
		{"all", `etcd::move(members, host, ["e", "a"], [], ["b", "d"], ["c"])`},
		{"part", `etcd::move(members, host, ["a", "b", "c"], ["b", "b"], ["d"], [])`},
		{"files", `{ cert_file = "s", key_file = "sk", ca_file = null, client_cert_auth = false,
			peer_cert_file = "p", peer_key_file = "pk", peer_ca_file = "ca", peer_client_cert_auth = true }`},
		{"tls", `etcd::add_tls([host.a, host.b, host.c], files, ["b", "c"], ["c"], [])`},
		{"other", `merge(files, { cert_file = "new", peer_cert_file = "new", peer_key_file = "sk" })`},
	} {
		var err error
		if names[local[0]], err = evaluate(t, local[1], names); err != nil {
			t.Fatalf("%s: %v", local[0], err)
		}
	}
	for _, c := range [][2]string{
		{`members[*].host`, `["a", "b", "c", ""]`},
		{`etcd::removal_order(members, health)[*].id`, `["c", "b", "x", "a"]`},
		{`[for c in etcd::learner_commands(health.members) : regex("[a-z]+=.", c)]`, `["member=b", "id=c", "id=x"]`},
		{`[all.old, all.reached[*].name, all.vacated[*].name]`, `[["e", "a", "c"], ["e", "a"], ["e"]]`},
		{`[all.leaving[*].name, all.present[*].name, all.hostless, all.size]`, `[["a", "c"], ["a", "b"], ["mx"], 3]`},
		{`all.endpoints`, `["http://b:1", "listed", "http://d:1"]`},
		{`[part.old, part.staying[*].id, one(part.joining) == host.d]`, `[["b"], ["a", "c", "x"], true]`},

		{`[tls.lacking[*].name, tls.new.b.cert_file, tls.new.b.peer_cert_file]`, `[["a", "b"], null, "p"]`},
		{`[for f in etcd::add_tls(tls.lacking, other, [], ["b"], ["a"]).all : "${f.cert_file} ${f.peer_cert_file}"]`, `["s p", "new p"]`},
		{`[for keep in [true, false] : etcd::with_https(host.a.member, keep).client_urls]`, `[["http://a:1"], ["https://a:1"]]`},
		{`etcd::missing_https({ a = host.a.member }, "http", false, false).advice`, `[]`},
		{`[for auth in [false, true] : length(etcd::missing_https({ a = host.a.member }, "https", false, auth).lines.a)]`, `[2, 3]`},
		{`etcd::missing_https({ b = tls.lacking[1].member }, "http", true, true).lines.b`, `["peer_urls = [\"https://b:2\"]"]`},
		{`etcd::first_certificates(tls.lacking[0], ["lb"], "both", false).wanted[*].names`, `[["http://a:1", "lb"], ["http://a:2"]]`},
		{`etcd::first_certificates(tls.lacking[0], ["lb"], "peers", true).wanted[*].names[2]`, `["a.example"]`},
		{`etcd::first_certificates(tls.lacking[0], [], "clients", true).wanted[*].roles`, `[["server", "gateway"]]`},
		{`length(etcd::first_certificates(etcd::add_tls([host.a], other, [], [], []).lacking[0], [], "peers", true).wanted)`, `2`},
		{`etcd::first_certificates(host.a, [], "both", true).wanted`, `[]`},

		{`etcd::passes([2, 1], null, false)`, `{ done = 1, first = 1, last = 1, passes = [1] }`},
		{`etcd::passes([3], 1, false)`, `{ done = 2, first = 3, last = 1, passes = [] }`},
		{`etcd::passes([4], null, false)`, `{ done = 3, first = 4, last = 4, passes = [] }`},
		{`etcd::passes([1], 1, true)`, `{ done = 3, first = 1, last = 3, passes = [] }`},
		{`split("1.31) ", etcd::kubeadm_advice({ a = "1", b = "" }))[1]`, `"extraArgs: {a: '1'} and remove from extraArgs: b"`},
	} {
		if v, err := evaluate(t, c[0], names); err != nil {
			t.Errorf("%s: %v", c[0], err)
		} else if got := diag.Value(v, ""); got != c[1] {
			t.Errorf("%s\ngot  %s\nwant %s", c[0], got, c[1])
		}
	}
}
