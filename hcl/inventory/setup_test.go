package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
)

// describeSetups returns unit, data directory and user of each host, a line for each.
func describeSetups(t *testing.T, inv *Inventory) string {
	t.Helper()
	var b strings.Builder
	c := choose(t, inv, "")
	for _, h := range inv.Hosts(c) {
		on := c.On("node-2").On(h.Name)
		fmt.Fprintln(&b, h.Name, on.Unit, on.DataDir, on.User, on.RemoveRoots[1])
	}
	return b.String()
}

func installedApart(n int, user string) engine.Installation {
	i := installed(fmt.Sprint("node-", n), fmt.Sprint("10.0.0.", n))
	i.Unit, i.DataDir, i.User = i.Member.Name+".service", fmt.Sprint("/disk", n, "/etcd"), user
	return i
}

func TestHostsNeedNotBeAlike(t *testing.T) {
	found := map[string]engine.Installation{
		"node-1": installedApart(1, "etcd"), "node-2": installedApart(2, "root"),
		"node-3": {Unit: "etcd.service", DataDir: "/var/lib/etcd/default"}, // only a package
	}
	const want = `node-1 etcd-node-1.service /disk1/etcd etcd /disk1/etcd.*
node-2 etcd-node-2.service /disk2/etcd root /disk2/etcd.*
node-3 etcd-node-3.service /disk3/etcd etcd /disk3/etcd.*
node-4 etcd-node-4.service /disk4/etcd etcd /disk4/etcd.*
node-5 etcd-node-5.service /disk5/etcd etcd /disk5/etcd.*
`
	bare, _ := load(t, addressesOnly)
	if got := describeSetups(t, bare.Complete("c", found)); got != want {
		t.Errorf("read from the hosts: got\n%swant\n%s", got, want)
	}

	d := Draft{Name: "c", Found: found}
	for _, h := range bare.Hosts(choose(t, bare, ""))[:3] {
		d.Members = append(d.Members, engine.MemberSpec{Name: h.Name, PeerURLs: h.Member.PeerURLs})
	}
	src, err := d.Write()
	if err != nil {
		t.Fatal(err)
	}
	written, _ := load(t, string(src)+`host "node-4" { address = "10.0.0.4" }`+"\n"+`host "node-5" { address = "10.0.0.5" }`+"\n")
	if got := describeSetups(t, written); got != want {
		t.Errorf("written by init: got\n%swant\n%s\nfrom\n%s", got, want, src)
	}
	if src, err = written.Copy("c").Write(); err != nil {
		t.Fatal(err)
	}
	if copied, _ := load(t, string(src)); describeSetups(t, copied) != want {
		t.Errorf("the copy lacks what the hosts have of their own:\n%s", src)
	}

	stated, _ := load(t, strings.Replace(addressesOnly, "  members", "  unit = \"etcd.service\"\n  data_dir = \"/srv/etcd\"\n  user = \"etcd\"\n  members", 1))
	if c := choose(t, stated.Complete("c", found), ""); c.Setups != nil {
		t.Errorf("what the cluster block states holds for all hosts, but got %v", c.Setups)
	}
}
