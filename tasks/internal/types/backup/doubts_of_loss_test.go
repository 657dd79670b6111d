package backup

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func TestUncountedWrites(t *testing.T) {
	// member has one write of each of these terms.
	member := func(host string, commit uint64, terms ...uint64) sources.Source {
		x := lineage.Excerpt{Commit: commit}
		for i, term := range terms {
			x.Entries = append(x.Entries, sources.Entry{Index: uint64(i + 1), Term: term, Sum: 1, IsWrite: true})
		}
		return sources.Source{Kind: sources.Members, Name: host, Revision: int64(commit + 1), Applied: commit, WAL: x.WAL()}
	}
	for name, c := range map[string]struct {
		other          sources.Source
		salvaged, want string
	}{
		"a member lags":             {other: member("b", 1, 2)},
		"overruled entries":         {other: member("b", 1, 2, 2, 2, 2)},
		"the later term is kept":    {other: member("b", 1, 2, 2, 2, 2), salvaged: "a"},
		"the overruled one is kept": {other: member("b", 1, 2, 2, 2, 2), salvaged: "b", want: "writes of raft term 3 on a"},
		"both have committed":       {other: member("b", 4, 2, 2, 2, 2), want: "only a or only b"},
	} {
		r := sources.Replacement{WALs: map[string]*sources.WAL{}}
		for _, m := range []sources.Source{member("a", 3, 2, 3, 3), c.other} {
			r.Copies = append(r.Copies, sources.Copy{Host: m.Name, Revision: m.Revision, Applied: m.Applied, IsUsable: true})
			r.WALs[m.Name] = m.WAL
		}
		u := r.Compare(sources.Kept{Kind: sources.Salvage, Name: c.salvaged})
		got := strings.Join(u.Doubts, "; ")
		if u.IsDiverged != (c.want != "") || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %+v, want %q", name, u, c.want)
		}
	}
}

func TestOtherHistoriesAreUncounted(t *testing.T) {
	emptied := func(revision int64) *past { return newPast().backUp("a", 30, revision, newLoss()) }
	member := sources.Source{Kind: sources.Members, ClusterID: "a"}
	for name, c := range map[string]struct {
		past   *past
		chosen sources.Source
		want   string
	}{
		"one history":            {newPast(), member, ""},
		"a member after a loss":  {emptied(50), member, "before the cluster's data loss"},
		"a salvage after a loss": {emptied(50), sources.Source{Kind: sources.File, ClusterID: "a"}, "before the cluster's data loss"},
		"the lost history":       {emptied(50), *emptied(50).list().FindLost("a"), ""},
		"the data has returned":  {emptied(1).returnData(100), member, ""},
		"writes in between":      {emptied(50).returnData(100), member, "old or empty data"},
	} {
		got := strings.Join(sources.Replacement{ClusterID: "a", Stored: c.past.list()}.Compare(sources.Kept{Source: c.chosen}).Doubts, "; ")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
