package inventory_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/hcl/inventory"
)

const twoClusters = `
inventory { language = 1 }
locals { net = "10.0.0" }
connection "ssh" {
  user        = "core"
  known_hosts = "known"
}
cluster "a" { members = ["a1"] }
host "a1" { address = "${local.net}.1" }
host "spare" { address = "${local.net}.9" }
cluster "b" { members = ["b1"] }
host "b1" { address = "${local.net}.2" }
group "firsts" { hosts = ["a1", "b1"] }
group "of-b" { hosts = ["b1"] }
`

func mustLoadText(t *testing.T, text string) *inventory.Inventory {
	t.Helper()
	inv, found := inventory.Load("/site/inventory.hcl", []byte(text))
	if found.HasErrors() {
		t.Fatalf("%v in\n%s", found, text)
	}
	return inv
}

func TestExcerpt(t *testing.T) {
	for more, want := range map[string]string{
		"": "[a1 spare localhost] map[firsts:[a1]]",
		"backup \"x\" {\nhost = \"b1\"\ndirectory = \"/srv\"\n}": "[a1 spare b1 localhost] map[firsts:[a1 b1] of-b:[b1]]",
	} {
		whole := mustLoadText(t, twoClusters+more)
		part := mustLoadText(t, string(whole.Excerpt("a")))
		if got := fmt.Sprint(part.HostNames(), part.GroupHosts()); got != want || len(part.Clusters) != 1 {
			t.Errorf("got %s and %d clusters, want %s", got, len(part.Clusters), want)
		}
		if part.Digest != whole.DigestOf("a") || part.Digest != part.DigestOf("a") {
			t.Error("the excerpt has another digest than the cluster")
		}
	}
}

func TestDigestOf(t *testing.T) {
	before := mustLoadText(t, twoClusters).DigestOf("a")
	for edit, counts := range map[[2]string]bool{
		{`.2"`, `.3"`}: false, {"b1", "b7"}: false, {`"b"`, `"c"`}: false,
		{`.1"`, `.3"`}: true, {`.9"`, `.3"`}: true, {"core", "root"}: true, {"10.0.0", "10.0.1"}: true,
	} {
		if got := mustLoadText(t, strings.ReplaceAll(twoClusters, edit[0], edit[1])).DigestOf("a") != before; got != counts {
			t.Errorf("%q counts as a change: got %t", edit, got)
		}
	}
}

func TestOwnFile(t *testing.T) {
	main := inventory.Source{Path: "/site/inventory.hcl", Text: []byte(twoClusters)}
	own := inventory.Source{Path: inventory.ClusterPath(main.Path, "c"), Text: []byte(`
connection "ssh" { identity_files = ["key"] }
cluster "c" { members = ["c1"] }
host "c1" { address = "${local.net}.3" }
`)}
	inv, found := inventory.LoadFiles(main, own)
	if len(found) > 0 {
		t.Fatal(found)
	}
	hosts := inv.Hosts(inv.Clusters[2])
	for i, want := range map[int]string{0: "10.0.0.1 core /site/known []", 3: "10.0.0.3 core /site/known [/site/inventory.d/key]"} {
		c := hosts[i].Connection
		if got := fmt.Sprintf("%s %s %s %s", hosts[i].Address, c.User, c.KnownHosts, c.IdentityFiles); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	own.Text = append(own.Text, `host "spare" { address = "10.0.0.4" }`...)
	if _, found = inventory.LoadFiles(main, own); !strings.Contains(found.Error(), "line 10 of /site/inventory.hcl") {
		t.Errorf("a host in both files: got %v", found)
	}
}
