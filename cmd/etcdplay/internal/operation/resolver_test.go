package operation

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

func TestResolve(t *testing.T) {
	addresses := func(text string) []netip.Addr { return lists.Map(parsePrefixes(text), netip.Prefix.Addr) }
	answer := func(text string) lookup {
		return func(context.Context, string) ([]netip.Addr, error) { return addresses(text), nil }
	}
	for name, c := range map[string]struct{ here, elsewhere, others, want string }{
		"one address":               {"10.0.0.2 STREAM n2", "", "10.0.0.1", "[10.0.0.2]"},
		"unknown":                   {"", "10.0.0.2", "10.0.0.1", "n2 cannot resolve n2.test. The host has 10.0.0.2, 192.0.2.2 and fd00::2"},
		"Debian's own name":         {"::1 127.0.1.1", "10.0.0.2", "10.0.0.1", "[10.0.0.2 127.0.1.1]"},
		"loopback everywhere":       {"127.0.1.1", "127.0.1.1", "", "which other machines cannot reach"},
		"NAT":                       {"203.0.113.2", "203.0.113.2", "10.0.0.1", "which the host does not have"},
		"the network of the others": {"192.0.2.2 10.0.0.2 fd00::2", "", "10.0.0.1", "[10.0.0.2]"},
		"the family of the others":  {"10.0.0.2 fd00::2", "", "fd01::1", "[fd00::2]"},
		"both families, no others":  {"10.0.0.2 fd00::2 fe80::2", "", "", "[10.0.0.2 fd00::2]"},
		"two networks":              {"192.0.2.2 10.0.0.2", "", "10.9.0.1", "it is not clear which"},
		"others know only one":      {"192.0.2.2 10.0.0.2", "10.0.0.2", "", "[10.0.0.2]"},
	} {
		r := resolver{
			host: "n2", own: parsePrefixes("127.0.0.1/8 10.0.0.2/24 192.0.2.2/24 fd00::2/64 fe80::2/64"), others: addresses(c.others),
			here: answer(c.here), elsewhere: []lookup{answer(c.elsewhere)},
		}
		if got := fmt.Sprint(r.resolve(t.Context(), "n2.test")); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestReplaceNames(t *testing.T) {
	got := fmt.Sprint(replaceNames([]string{"http://n2.test:2379", "http://localhost:2379", "http://n2.test:4001"}, "fd00::2", "127.0.0.1"))
	if want := "[http://[fd00::2]:2379 http://localhost:2379 http://[fd00::2]:4001 http://127.0.0.1:4001]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestEarlierListenURLs holds that a run of 621338df resumes with the values that it was planned with.
func TestEarlierListenURLs(t *testing.T) {
	inv, found := inventory.Load("inventory.hcl", []byte(`inventory { language = 1 }
cluster "c" { members = ["a"] }
host "a" { address = "10.0.0.1" }
host "b" { address = "b.test" }
`))
	if found.HasErrors() {
		t.Fatal(found)
	}
	b := &Binding{Bound: inv, Program: &engine.Program{Cluster: inv.Clusters[0]}}
	b.Invocation.Installations = map[string]engine.Installation{"a": {Member: engine.MemberSpec{
		PeerURLs: []string{"http://10.0.0.1:2380"}, ListenPeerURLs: []string{"http://10.0.0.1:2380"},
		ListenClientURLs: []string{"http://10.0.0.1:2379", "http://127.0.0.1:2379", "http://127.0.0.1:4001"},
	}}}
	all := b.deriveEarlierListenURLs()
	got := fmt.Sprint(len(all), all["b"].ListenPeerURLs, all["b"].ListenClientURLs)
	if want := "1 [http://0.0.0.0:2380] [http://0.0.0.0:2379 http://127.0.0.1:4001]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
