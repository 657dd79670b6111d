package sources

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// intact returns the data of a stopped member whose WAL ends with its database, at index 50.
func intact(host string, revision int64, changes ...func(*Copy)) Copy {
	c := Copy{
		Host: host, IsIntact: true, IsUsable: true, Revision: revision, Applied: 50, LastWrite: 50,
		End: world.WALEnd{ClusterID: "c", Term: 2, Index: 50}, MemberIDs: []string{"1f", "2f", "3f"},
	}
	for _, change := range changes {
		change(&c)
	}
	return c
}

// snapshot is a file of the same cluster at revision 10.
var snapshot = Kept{Kind: File, Revision: 10, Applied: 40, MemberIDs: []string{"1f"}, Checksum: "sum"}

func TestCountLoss(t *testing.T) {
	noWAL := func(c *Copy) { c.End = world.WALEnd{} }
	restored := func(c *Copy) { c.MemberIDs = []string{"2e", "3e", "4e"} }
	raised := func(c *Copy) { c.RestoredFrom, c.Skips = "sum", []world.Skip{{From: 10, To: 1010}} }
	alone := func(c *Copy) { c.MemberIDs = []string{"1f"} }
	behind := func(c *Copy) { c.Applied, c.LastWrite = 45, 45 }
	both := func(revision int64, changes ...func(*Copy)) []Copy {
		return []Copy{intact("a", revision, changes...), intact("b", revision, changes...)}
	}
	backup := Source{Kind: Backup, ClusterID: "c", Revision: 30, End: time.Unix(1, 0)}
	for name, c := range map[string]struct {
		old          Replacement
		answer, says string
		isCounted    bool
	}{
		"the highest counts":      {Replacement{Copies: []Copy{intact("a", 12, behind), intact("b", 15)}}, "lose 5 revisions", "5 revisions will be lost.", true},
		"writes in a WAL":         {Replacement{Copies: both(12, func(c *Copy) { c.Pending, c.LastWrite = 4, 54 })}, "lose 6 revisions", "is 16", true},
		"a member that answers":   {Replacement{Copies: both(12), Answering: Progress{20, 60}}, "lose 10 revisions", "is 20", true},
		"a later backup":          {Replacement{Copies: both(12), Stored: List{Sources: []Source{backup}}}, "lose 20 revisions", "is 30", true},
		"a newer snapshot":        {Replacement{Copies: both(8)}, "lose 0 revisions", "ends at 10", true},
		"what has no revision":    {Replacement{Copies: both(10)}, "lose 0 revisions", "users, roles and passwords since the snapshot are lost", true},
		"a changed user":          {Replacement{Copies: both(10, func(c *Copy) { c.LastAuthChange = 41 })}, "lose 0 revisions", "Not counted: later changes of users", true},
		"a changed v2 key":        {Replacement{Copies: both(10, func(c *Copy) { c.LastV2Write = 41 })}, "lose 0 revisions", "Not counted: later changes of v2 keys", true},
		"most hosts have no data": {Replacement{Copies: []Copy{intact("a", 12)}}, "lose 2 revisions", "no readable WAL on b, c", true},
		"no WAL at all":           {Replacement{Copies: both(12, noWAL)}, "lose 2 revisions or more", "WAL on a, b, c", false},
		"an unknown loss":         {Replacement{Copies: []Copy{intact("a", 10)}}, "lose 0 revisions", "the loss is not known: there is no readable WAL on b, c", true},
		"another history":         {Replacement{Copies: both(10, restored)}, "lose 0 revisions or more", "from before a restore", false},
		"separate clusters":       {Replacement{Copies: []Copy{intact("a", 10, alone), intact("b", 5, alone, behind)}}, "lose 0 revisions or more", "cluster of one", false},
		"and an unused one":       {Replacement{Copies: []Copy{intact("a", 10, alone), intact("b", 1, alone, behind)}}, "lose 0 revisions", "ends at 10", true},
		"different keys":          {Replacement{Copies: both(12, func(c *Copy) { c.KeysHash = c.Host })}, "lose 2 revisions", "has diverged", false},
		"an unread destination":   {Replacement{Copies: both(12), UnreadStores: []string{"far"}}, "lose 2 revisions", "unread backup destination has (far)", true},
		"nothing is left":         {Replacement{}, "lose what nobody can count", "cannot be determined", false},
		"the cluster serves":      {Replacement{Copies: both(12), Serves: true}, "replace the living cluster", "after revision 10", true},
		"this snapshot, raised":   {Replacement{Copies: both(1013, restored, raised)}, "lose 3 revisions", "skipped by an earlier restore", true},
	} {
		c.old.ClusterID, c.old.Members = "c", []string{"a", "b", "c"}
		got := c.old.CountLoss(snapshot)
		if got.Answer != c.answer || !strings.Contains(got.Question, c.says) || got.IsCounted != c.isCounted {
			t.Errorf("%s: got %q, %q and %t, want %q, %q and %t", name, got.Answer, got.Question, got.IsCounted, c.answer, c.says, c.isCounted)
		}
		if hasNumber := strings.ContainsAny(got.Answer, "0123456789"); got.Covers.IsCounted() != hasNumber {
			t.Errorf("%s: the answer %q covers %+v", name, got.Answer, got.Covers)
		}
		claimsAll := got.DescribeUncounted() == ""
		if claimsAll && (!got.IsCounted || strings.Contains(got.Question, "Not counted") || strings.Contains(got.Question, "no readable WAL")) {
			t.Errorf("%s: the number counts as the whole loss, but the question is %q", name, got.Question)
		}
	}
}

func TestLossOfASalvage(t *testing.T) {
	salvage := Kept{Kind: Salvage, Name: "a", Revision: 10, Applied: 50, Files: Progress{10, 50}, Caveat: "It is complete."}
	for name, c := range map[string]struct {
		damaged      Copy
		answer, says string
	}{
		"all is salvaged":       {Copy{Pending: -1, LastWrite: 50}, SalvageAnswer, "It is complete."},
		"entries without keys":  {Copy{Revision: 4, Applied: 20, Pending: 30, LastWrite: 50}, SalvageAnswer, "It is complete."},
		"writes since then":     {Copy{Pending: -1, LastWrite: 53}, "lose 3 revisions", "is 13"},
		"a new user since then": {Copy{Pending: -1, LastWrite: 50, LastAuthChange: 51}, "lose 0 revisions", "later changes of users"},
	} {
		c.damaged.Host = "a"
		got := Replacement{Members: []string{"a"}, Copies: []Copy{c.damaged}}.CountLoss(salvage)
		if got.Answer != c.answer || !strings.Contains(got.Question, c.says) || !got.Covers.IsCounted() {
			t.Errorf("%s: got %+v, want %q and %q", name, got, c.answer, c.says)
		}
	}
}

func TestRecount(t *testing.T) {
	first := Count{Highest: 15, Saved: 10, Best: Progress{15, 50}}
	for name, c := range map[string]struct {
		last Copy
		want int64
	}{
		"the same":           {intact("a", 15), 5},
		"unreadable":         {Copy{Pending: -1}, 5},
		"a later database":   {intact("a", 16, func(c *Copy) { c.Applied = 51 }), 6},
		"writes in the WAL":  {intact("a", 15, func(c *Copy) { c.Pending, c.LastWrite = 2, c.Applied+2 }), 7},
		"a damaged database": {Copy{Pending: -1, LastWrite: 53}, 8},
	} {
		if got := first.Recount([]Copy{c.last}, 0).Revisions(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestSalvageWithoutWALMayDisplaceWrites(t *testing.T) {
	r := Replacement{Copies: []Copy{{Host: "a"}, intact("b", 36)}}
	for committed, want := range map[int64]int{26: 1, 36: 0, 66: 0} {
		got := r.Compare(Kept{Kind: Salvage, Name: "a", Revision: 66, Uncommitted: 66 - committed})
		isDisplaced := func(doubt string) bool { return strings.Contains(doubt, "any writes on b after revision 26") }
		if len(got.Doubts) != want || slices.ContainsFunc(got.Doubts, isDisplaced) != (want > 0) {
			t.Errorf("committed up to revision %d: got %q, want %d doubts", committed, got.Doubts, want)
		}
	}
}
