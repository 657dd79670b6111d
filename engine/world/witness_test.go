package world

import (
	"testing"
	"time"
)

func TestFindRemoval(t *testing.T) {
	recovered := Witness{ClusterID: "c", MemberIDs: []string{"4"}, Index: 1e13, Time: time.Unix(10, 0)}
	with := func(change func(*Witness)) Witness {
		w := recovered
		change(&w)
		return w
	}
	remade := Witness{ClusterID: "c", MemberIDs: []string{"1", "2", "3"}, Index: 9, Time: time.Unix(20, 0)}
	for name, c := range map[string]struct {
		healthy   int
		index     uint64
		witnesses []Witness
		isRemoved bool
	}{
		"the survivor is missing":   {2, 50, []Witness{recovered}, true},
		"all voters serve":          {3, 50, []Witness{recovered}, false},
		"no quorum":                 {1, 50, []Witness{recovered}, false},
		"it was made again":         {2, 50, []Witness{recovered, remade}, false},
		"all members were replaced": {2, 1e13 + 50, []Witness{recovered}, false},
		"a member is shared":        {2, 50, []Witness{with(func(w *Witness) { w.MemberIDs = []string{"3", "4"} })}, false},
		"no index was raised":       {2, 50, []Witness{with(func(w *Witness) { w.Index = 900 })}, false},
		"another cluster":           {2, 50, []Witness{with(func(w *Witness) { w.ClusterID = "d" })}, false},
	} {
		live := Cluster{Known: true, ID: "c"}
		for i, id := range remade.MemberIDs {
			m := Member{ID: id, Health: Unhealthy}
			if i < c.healthy {
				m.Health, m.Applied = Healthy, c.index
			}
			live.Members = append(live.Members, m)
		}
		if got := live.FindRemoval(c.witnesses); (got != nil) != c.isRemoved {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
