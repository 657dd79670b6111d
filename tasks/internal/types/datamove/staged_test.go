package datamove

import (
	"os"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// TestOnlyDataIsNotStaged has a move that was killed before and after it has renamed the original.
func TestOnlyDataIsNotStaged(t *testing.T) {
	host, err := local.Dial("a")
	if err != nil {
		t.Fatal(err)
	}
	d := newDisks(t)
	d.write("b/member.copy-r1/verified/snap/db", "first")
	l, a := engine.Look{Host: host, RunID: "r1"}, moveArgs{From: d.root + "/a", To: d.root + "/b"}
	if staged, err := listStaged(t.Context(), l, a, moveState{}); err != nil || len(staged) != 2 || staged[1].Path != a.To+"/member.copy-r1" {
		t.Errorf("beside the original: got %v, %v; want both staging directories", staged, err)
	}
	if err := os.Rename(a.From+"/member", a.From+"/member.moved-r1"); err != nil {
		t.Fatal(err)
	}
	if staged, err := listStaged(t.Context(), l, a, moveState{}); err != nil || len(staged) > 0 {
		t.Errorf("as the current data: got %v, %v; want nothing", staged, err)
	}
}
