package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// TestListensLikeStatedMembers holds for a cluster whose hosts cannot be read.
func TestListensLikeStatedMembers(t *testing.T) {
	for stated, want := range map[string]string{
		"10.0.0.1": "[http://10.0.0.2:2380] [http://10.0.0.2:2379]",
		"0.0.0.0":  "[http://0.0.0.0:2380] [http://10.0.0.2:2379 http://0.0.0.0:4001]",
	} {
		inv := mustLoad(t, head+`cluster "c" { members = ["a"] }
host "a" {
  address = "10.0.0.1"
  member { listen_peer_urls = ["http://`+stated+`:2380"] }
}
host "b" { address = "10.0.0.2" }
`)
		m := inv.Hosts(inv.Clusters[0])[1].Member
		if got := fmt.Sprint(m.ListenPeerURLs, m.ListenClientURLs); got != want {
			t.Errorf("beside %s: got %s, want %s", stated, got, want)
		}
	}
}

// TestDraftLeavesNamesToTheRun has a member whose host could not be read.
func TestDraftLeavesNamesToTheRun(t *testing.T) {
	read := installed("node-1", "10.0.0.1")
	read.Member.Name = "node-1"
	unread := engine.MemberSpec{Name: "node-2", PeerURLs: []string{"https://node-2.example:3380"}, ClientURLs: []string{"https://node-2.example:3379"}}
	src, err := Draft{Name: "c", Members: []engine.MemberSpec{read.Member, unread}, Found: map[string]engine.Installation{"node-1": read}}.Write()
	if err != nil || strings.Contains(string(src), "0.0.0.0") || strings.Count(string(src), "listen_peer_urls") != 1 {
		t.Errorf("got %v and\n%s", err, src)
	}
}
