package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// TestDraftWithDuplicateNames has two members that are listed as etcd1. The first is down.
func TestDraftWithDuplicateNames(t *testing.T) {
	member := func(name string, host int) engine.MemberSpec {
		return engine.MemberSpec{Name: name, PeerURLs: []string{fmt.Sprintf("http://10.0.0.%d:2380", host)}}
	}
	for configured, want := range map[string]string{
		"etcd3": "etcd3 etcd1 etcd2",
		"etcd1": "10.0.0.1 etcd1 etcd2",
		"etcd2": "10.0.0.1 etcd1 etcd2",
		"":      "10.0.0.1 etcd1 etcd2", // its host cannot be read
	} {
		d := Draft{Name: "c", Members: []engine.MemberSpec{member("etcd1", 1), member("etcd1", 2), member("etcd2", 3)}}
		d.Found = map[string]engine.Installation{"10.0.0.2": {Running: true, Member: d.Members[1]}}
		if configured != "" {
			d.Found["10.0.0.1"] = engine.Installation{Member: member(configured, 1)}
		}
		src, err := d.Write()
		if err != nil {
			t.Fatalf("%q: %v", configured, err)
		}
		inv, _ := Load("inventory.hcl", src) // Write has checked it
		inv = inv.Complete("c", d.Found)
		names := lists.Map(inv.Hosts(inv.Clusters[0]), func(h engine.HostSpec) string { return h.Member.Name })
		if got := strings.Join(names, " "); got != want || !strings.Contains(string(src), `listed as "etcd1"`) {
			t.Errorf("%q: got %s, want %s and a comment in\n%s", configured, got, want, src)
		}
	}
}
