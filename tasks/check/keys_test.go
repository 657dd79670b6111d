package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keydiff"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func TestDisagreeingMembers(t *testing.T) {
	const replace = "failed=b even_if_healthy=true"
	key := sources.Writes{Keys: 1, Names: []string{"/config"}}
	for name, c := range map[string]struct {
		keys                   keydiff.Difference
		choices, clue          string
		isChosen, losesNothing bool
	}{
		"only lacks writes": {keydiff.Difference{OnlyKept: key}, replace, "a has writes", true, true},
		"compacted":         {keydiff.Difference{Undecided: key}, replace, "not known", true, false},
		"not read":          {keydiff.Difference{Unread: "permission denied"}, replace, "permission denied", true, false},
		"diverged": {
			keydiff.Difference{OnlySuspect: key, OnlyKept: key},
			replace + ", snapshot_on=b even_if_healthy=true",
			`b has writes or deletions that a lacks, in 1 key: "/config".`, false, false,
		},
	} {
		f := withData(3)
		f.Cluster.Members[1].Lacks = 4
		f.KeyComparisons = []facts.KeyComparison{{Suspect: "2", Kept: "1", Difference: c.keys}}
		r := judge(f.Facts)
		found := r.Findings[0]
		choices := strings.Join(lists.Map(found.Remedies, func(r Remedy) string { return strings.Join(r.Vars, " ") }), ", ")
		_, _, isChosen := r.ChooseRemedy(func(Remedy) bool { return false })
		if choices != c.choices || isChosen != c.isChosen || !strings.Contains(strings.Join(found.Clues, " "), c.clue) {
			t.Errorf("%s: got %+v, want %+v", name, found, c)
		}
		for _, remedy := range found.Remedies {
			if strings.Contains(remedy.Cost, "Nothing is lost") != c.losesNothing || strings.Contains(remedy.Cost, "must type") == c.losesNothing {
				t.Errorf("%s: got the cost %q", name, remedy.Cost)
			}
		}
	}
}

func TestDamagedSideIsNotOffered(t *testing.T) {
	key := sources.Writes{Keys: 1, Names: []string{"/config"}}
	for damaged, want := range map[string]string{
		"1": "snapshot_on=c even_if_healthy=true, snapshot_on=b even_if_healthy=true",
		"2": "failed=b even_if_healthy=true",
	} {
		f := withData(3)
		f.Cluster.Members[1].Lacks = 4
		f.KeyComparisons = []facts.KeyComparison{{Suspect: "2", Kept: "1", OnlySuspect: key, OnlyKept: key}}
		f.Data = &examine.Comparison{Revision: 50, Damage: map[string]string{damaged: "page 7 is empty"}}
		found := judge(f.Facts).Findings[0]
		if !strings.Contains(found.Cause, "The database is damaged on") {
			t.Errorf("member %s is damaged: got the cause %q, want it to name the damage", damaged, found.Cause)
		}
		choices := lists.Map(found.Remedies, func(r Remedy) string { return strings.Join(r.Vars, " ") })
		if got := strings.Join(choices, ", "); got != want {
			t.Errorf("member %s is damaged: got %q, want %q", damaged, got, want)
		}
	}
}
