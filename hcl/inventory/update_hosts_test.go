package inventory

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

func TestCorrectAddsHost(t *testing.T) {
	const old = "\ufeffinventory { language = 1 }\nconnection \"none\" {}\ncluster \"pg\" { members = [\"a\"] }\nhost \"a\" { address = \"10.0.0.1\" } # no line end"
	want := strings.Replace(old, `["a"]`, `["a", "b"]`, 1) + `

host "b" {
  address = "10.0.0.2"

  member {
    name        = "second"
    peer_urls   = ["http://10.0.0.2:2480"]
    client_urls = ["http://10.0.0.2:2479"]
  }
}
`
	member := engine.MemberSpec{Name: "second", PeerURLs: []string{"http://10.0.0.2:2480"}, ClientURLs: []string{"http://10.0.0.2:2479"}}
	f := Facts{Members: []string{"a", "b"}, NewHosts: []engine.HostSpec{{Name: "b", Address: "10.0.0.2", Member: member}}}
	for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
		text := []byte(strings.ReplaceAll(old, "\n", lineEnd))
		inv, found := Load("inventory.hcl", text)
		if found.HasErrors() {
			t.Fatal(found)
		}
		_, corrections := inv.Corrections("pg", f)
		got, err := Correct(text, "pg", corrections)
		if err != nil || string(got) != strings.ReplaceAll(want, "\n", lineEnd) {
			t.Errorf("with %q: got %q, %v; want %q", lineEnd, got, err, want)
		}
	}
}
