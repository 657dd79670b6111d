package world

import (
	"slices"
	"testing"
)

func TestLostWritesAreNotPassedOn(t *testing.T) {
	// a has lost writes. The others are as the case says.
	cluster := func(leader string, b, c Member) *Cluster {
		all := &Cluster{Known: true, Leader: leader, Members: []Member{{Health: Healthy, Lacks: 20}, b, c}}
		for i, name := range []string{"a", "b", "c"} {
			all.Members[i].ID, all.Members[i].Name, all.Members[i].Host = name, name, name
		}
		return all
	}
	whole, lacking, down := Member{Health: Healthy}, Member{Health: Healthy, Lacks: 20}, Member{Health: Unhealthy}
	add := Addition{Name: "d", Learner: true}
	for name, c := range map[string]struct {
		verdict Verdict
		refused bool
	}{
		"add while it leads":                  {cluster("a", whole, whole).MayAdd(add), true},
		"add while the leader is not known":   {cluster("", whole, whole).MayAdd(add), true},
		"add while a complete one leads":      {cluster("c", lacking, whole).MayAdd(add), false},
		"remove the last complete one":        {cluster("a", lacking, whole).MayRemove("c", true), true},
		"remove one of two complete ones":     {cluster("a", whole, whole).MayRemove("c", true), false},
		"stop the last complete one":          {cluster("a", lacking, whole).MayStop("c", "", false), true},
		"stop it with the whole cluster":      {cluster("a", lacking, whole).MayStop("c", "", true), false},
		"let it lead while a member is down":  {cluster("b", whole, down).MayMoveLeader("a"), true},
		"let it lead while all are caught up": {cluster("b", whole, whole).MayMoveLeader("a"), false},
	} {
		refused := slices.ContainsFunc(c.verdict.Checks, func(q Check) bool { return q.ID == "Q21" && !q.Holds })
		if refused != c.refused {
			t.Errorf("%s: got %+v, want refused by Q21: %t", name, c.verdict, c.refused)
		}
	}
	if m := cluster("b", whole, lacking).NextLeader(); m != nil {
		t.Errorf("the next leader is %s, want none", m.Name)
	}
}
