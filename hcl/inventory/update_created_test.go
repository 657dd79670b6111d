package inventory

import (
	"reflect"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// After the edit, the inventory alone must give what the hosts had given before.
func TestCorrectCreated(t *testing.T) {
	const text = `inventory { language = 1 }
connection "ssh" { user = "root" }
cluster "c" { members = ["a", "b"] } # ours
host "a" { address = "10.0.0.1" }
host "b" { address = "10.0.0.2" }
`
	installed := func(name, address, peerPort, dir string) engine.Installation {
		client := []string{"https://" + address + ":2379"}
		return engine.Installation{Unit: "db.service", Layout: "debian", EnvFile: "/etc/db", DataDir: dir + "/data", User: "db", Group: "db", Member: engine.MemberSpec{
			Name: name, ClientURLs: client, ListenClientURLs: client,
			PeerURLs: []string{"https://" + address + peerPort}, ListenPeerURLs: []string{"https://0.0.0.0" + peerPort},
			ServerTLS: &engine.ServerTLS{CertFile: dir + "/c", KeyFile: dir + "/k", CAFile: dir + "/ca"},
		}}
	}
	load := func(text []byte) *Inventory {
		inv, found := Load("inventory.hcl", text)
		if found.HasErrors() {
			t.Fatalf("%v in:\n%s", found, text)
		}
		return inv
	}
	for memberBlocks, b := range map[int]engine.Installation{
		0: installed("b", "10.0.0.2", ":2380", "/srv/db"),
		1: installed("second", "10.0.0.2", ":7001", "/srv/db"),
		2: installed("b", "10.0.0.2", ":2380", "/srv/other"),
	} {
		inv := load([]byte(text))
		read := inv.Complete("c", map[string]engine.Installation{"a": installed("a", "10.0.0.1", ":2380", "/srv/db"), "b": b})
		want := read.Clusters[0]
		facts := Facts{Members: want.Members, ID: "abc", Token: "t", After: read.Hosts(want), Created: &want}
		_, corrections := inv.Corrections("c", facts)
		edited, err := Correct([]byte(text), "c", corrections)
		if err != nil {
			t.Fatal(err)
		}
		inv = load(edited)
		got := inv.Clusters[0]
		if got.ID != "abc" || got.Token != "t" || strings.Count(string(edited), "member {") != memberBlocks || !strings.Contains(string(edited), "# ours") {
			t.Errorf("want the ID, the token, the comment and %d member blocks:\n%s", memberBlocks, edited)
		}
		for i, h := range inv.Hosts(got) {
			if !reflect.DeepEqual(h.Member, facts.After[i].Member) {
				t.Errorf("got %+v, want %+v:\n%s", h.Member, facts.After[i].Member, edited)
			}
			for _, a := range setupArguments() {
				if a.on(got, h.Name) != a.on(want, h.Name) {
					t.Errorf("want %s = %q on %s:\n%s", a.name, a.on(want, h.Name), h.Name, edited)
				}
			}
		}
		if _, left := inv.Corrections("c", facts); len(left) > 0 {
			t.Errorf("a second edit would write %v", left)
		}
	}
}
