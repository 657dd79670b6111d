package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
)

func TestNeighbours(t *testing.T) {
	for code, c := range map[string]struct {
		change func(*fixture)
		want   Level
	}{
		"other-cluster-on-host": {func(f *fixture) { f.Hosts[1].Neighbours.Names = []string{"etcd-events.service"} }, Note},
		"host-outside-cluster":  {func(f *fixture) { f.Outsider = "clone" }, Warning},
		"wrong-unit": {func(f *fixture) {
			f.fail(1)
			f.Hosts[1].Neighbours.Mistake = "the inventory's unit is etcd.service"
		}, Warning},
	} {
		f := withData(3)
		c.change(&f)
		all := judge(f.Facts).Findings
		got := lists.Find(all, func(f Finding) bool { return f.Code == code })
		if got == nil || got.Level != c.want {
			t.Errorf("got %+v, want %s as a %s", all, code, c.want)
		}
		if code == "wrong-unit" && !strings.Contains(all[0].Cure, "Correct the unit") {
			t.Errorf("got the advice %q for the member that is down", all[0].Cure)
		}
		if offered := lists.FlatMap(all, func(f Finding) []Remedy { return f.Remedies }); len(offered) > 0 {
			t.Errorf("%s: got the remedies %+v, want none", code, offered)
		}
	}
}
