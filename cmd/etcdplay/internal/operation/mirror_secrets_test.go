package operation

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

func TestCopyLacksMirrorSecrets(t *testing.T) {
	const text = `inventory { language = 1 }
connection "ssh" {}
host "a" { address = "10.0.0.1" }
locals {
  host     = "a"
  password = "hunter2!"
  query    = "token=${local.password}"
}
cluster "c" {
  members = [local.host]
  install {
    source = "https://ada:it's-hunter2@mirror.test/{version}/etcd"
    sha256 = "https://mirror.test/${local.host}/SHA256SUMS?${local.query}"
  }
}
`
	load := func(text string) *inventory.Inventory {
		inv, found := inventory.Load("i.hcl", []byte(text))
		if found.HasErrors() {
			t.Fatal(found)
		}
		return inv
	}
	b := &Binding{Program: &engine.Program{}, Sources: map[string][]byte{"i.hcl": []byte(text)}, Bound: load(text)}
	kept := string(b.copies()["i.hcl"])
	if strings.Contains(kept, "hunter2") {
		t.Errorf("the copy has the password:\n%s", kept)
	}
	otherMirror := load(strings.ReplaceAll(text, "mirror.test", "other.test"))
	copied := load(kept).ReachedAs(otherMirror, "c").ReachedAs(load(text), "c")
	if got, want := *copied.Clusters[0].Install, *load(text).Clusters[0].Install; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
