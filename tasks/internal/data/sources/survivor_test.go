package sources

import "testing"

// behind returns a member whose database lacks three of the writes in its WAL, which ends at index 60 of term 2.
func behind(host string, changes ...func(*Copy)) Copy {
	c := intact(host, 7, func(c *Copy) { c.Applied, c.Commit, c.Pending, c.LastWrite, c.End.Index = 45, 45, 9, 60, 60 })
	for _, change := range changes {
		change(&c)
	}
	return c
}

func TestFindSurvivor(t *testing.T) {
	lacksWAL := func(c *Copy) { c.IsIntact, c.IsWALCut = false, true }
	for name, c := range map[string]struct {
		best, other Copy
		want        string
	}{
		"a longer WAL":                   {intact("a", 10), behind("b"), "b"},
		"the same WAL":                   {intact("a", 10), intact("b", 10), "a"},
		"a later term":                   {intact("a", 10, func(c *Copy) { c.End.Term = 3 }), behind("b"), "a"},
		"a WAL that may be overruled":    {intact("a", 10, lacksWAL), behind("b"), "a"},
		"a WAL with these commits":       {intact("a", 10, lacksWAL), behind("b", func(c *Copy) { c.Commit = 50 }), "b"},
		"a WAL beside a damaged file":    {intact("a", 10), behind("b", func(c *Copy) { c.IsIntact = false }), "a"},
		"a database that skipped writes": {intact("a", 10), behind("b", func(c *Copy) { c.Missed = 1 }), "a"},
		"other values":                   {intact("a", 10), intact("b", 10, func(c *Copy) { c.KeysHash, c.End.Index = "odd", 60 }), "a"},
		"a removed member":               {intact("a", 10), behind("b", func(c *Copy) { c.IsRemoved = true }), "a"},
		"another cluster":                {intact("a", 10), behind("b", func(c *Copy) { c.End.ClusterID = "d" }), "a"},
	} {
		if got := (Replacement{Copies: []Copy{c.best, c.other}}).FindSurvivor("a"); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestLossOfRecovery(t *testing.T) {
	survivor := behind("a", func(c *Copy) { c.MemberID, c.Voters = "1f", []string{"1f", "2f", "3f"} })
	damaged := func(member string, end uint64) Copy {
		return intact("b", 0, func(c *Copy) {
			c.IsIntact, c.IsUsable, c.Applied, c.Pending, c.MemberID, c.LastWrite, c.End.Index = false, false, 0, -1, member, end, end
		})
	}
	other := func(member string) Copy { return intact("b", 10, func(c *Copy) { c.MemberID = member }) }
	recovered := intact("a", 10, func(c *Copy) {
		c.MemberID, c.Voters, c.Gone = "5f", []string{"5f"}, survivor.Voters
		c.Applied, c.LastWrite, c.End.Index = 1e13, 1e13, 1e13
	})
	third := damaged("3f", 58)
	third.Host = "c"
	changing := survivor
	changing.Voters = nil
	for name, c := range map[string]struct {
		copies []Copy
		answer string
		isNone bool
	}{
		"one WAL of three":          {[]Copy{survivor}, "lose 0 revisions", false},
		"two WALs of three":         {[]Copy{survivor, other("2f"), third}, "lose 0 revisions", true},
		"a voter without any data":  {[]Copy{survivor, other("2f")}, "lose 0 revisions", false},
		"a WAL that may be cut":     {[]Copy{survivor, damaged("2f", 58), third}, "lose 0 revisions", false},
		"removed members with more": {[]Copy{recovered, intact("b", 12, func(c *Copy) { c.MemberID, c.Voters = "2f", survivor.Voters })}, "lose 0 revisions", false},
		"the WAL of a learner":      {[]Copy{survivor, other("4f"), damaged("2f", 58), third}, "lose 0 revisions", false},
		"a longer WAL":              {[]Copy{survivor, damaged("2f", 62)}, "lose 2 revisions", false},
		"voters that are changed":   {[]Copy{changing, other("2f"), third}, "lose 0 revisions", false},
	} {
		r := Replacement{ClusterID: "c", Members: []string{"a", "b", "c"}, Copies: c.copies}
		got := r.CountLoss(r.Continue(r.describeMember(c.copies[0])))
		if got.Answer != c.answer || got.IsNone != c.isNone {
			t.Errorf("%s: got %q and none %t, want %q and %t", name, got.Answer, got.IsNone, c.answer, c.isNone)
		}
	}
}
