package eval

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestWhyLessSecure(t *testing.T) {
	// schemes has those of the peer URL, the client URL, and the URLs on which it listens for clients.
	host := func(name, schemes string) engine.HostSpec {
		s := strings.Fields(schemes)
		peers := []string{s[0] + "://" + name + ":2380"}
		m := engine.MemberSpec{Name: name, PeerURLs: peers, ListenPeerURLs: peers, ClientURLs: []string{s[1] + "://" + name + ":2379"}}
		for _, scheme := range s[2:] {
			m.ListenClientURLs = append(m.ListenClientURLs, scheme+"://0.0.0.0:2379")
		}
		return engine.HostSpec{Name: name, Member: m}
	}
	const plain, open, secure = "http http http", "https http http https", "https https https"
	const peers = `peer_urls = ["https://n:2380"] and listen_peer_urls = ["https://n:2380"]`
	for _, c := range []struct{ name, a, b, stated, added, want string }{
		{"plain", plain, plain, plain, plain, ""},
		{"secure", secure, secure, secure, secure, ""},
		{"mixed", secure, plain, plain, plain, ""},
		{"http on one listener", secure, "https https https http", "https https https http", open, ""},
		{"between the runs of enable-tls", open, open, open, open, ""},
		{"http for peers", open, open, open, plain, peers},
		{"an inventory that is behind", open, open, plain, plain, peers},
		{"http for clients", secure, secure, secure, open, `client_urls = ["https://n:2379"] and listen_client_urls = ["https://0.0.0.0:2379"]`},
		{"only listens on http", secure, secure, secure, "https https http https", `listen_client_urls = ["https://0.0.0.0:2379"]`},
	} {
		var listed []cty.Value
		for _, h := range []engine.HostSpec{host("a", c.a), host("b", c.b)} {
			listed = append(listed, cty.ObjectVal(map[string]cty.Value{"peer_urls": stringList(h.Member.PeerURLs), "client_urls": stringList(h.Member.ClientURLs)}))
		}
		hosts := []engine.HostSpec{host("a", c.a), host("b", c.stated), host("n", c.added), host("spare", plain), {Name: "localhost"}}
		got, err := whyLessSecure().Call([]cty.Value{HostList([]string{"n"}, hosts), cty.ListVal(listed), HostsValue(hosts)})
		if err != nil {
			t.Fatal(err)
		}
		if text := got.AsString(); c.want == "" && text != "" || c.want != "" && !strings.Contains(text, `host "n": `+c.want+".") {
			t.Errorf("%s: got %q, want %q", c.name, text, c.want)
		}
	}
}
