package site

import (
	"fmt"
	"testing"

	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// Each run asks IsRehearsal, also if one file has a whole fleet.
func TestIsRehearsalResolvesEachHostOnce(t *testing.T) {
	text := []byte("inventory { language = 1 }\nconnection \"none\" {}\n")
	for i := 1; i <= 20; i++ {
		text = fmt.Appendf(text, "cluster \"c%d\" { members = [\"h%[1]d\"] }\nhost \"h%[1]d\" { address = \"127.0.1.%[1]d\" }\n", i)
	}
	inv, ds := inventory.Load("inventory.hcl", text)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	once := testing.AllocsPerRun(5, func() { inv.Hosts(inv.Clusters[0]) })
	if got := testing.AllocsPerRun(5, func() { IsRehearsal(inv) }); got > 2*once {
		t.Errorf("got %v allocations, but resolving all hosts takes only %v", got, once)
	}
}
