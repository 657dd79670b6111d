package sources

import "testing"

func TestFindReach(t *testing.T) {
	whole := func(revision int64, applied uint64, pending int64, last uint64) Copy {
		return Copy{Revision: revision, Applied: applied, Pending: pending, LastWrite: last}
	}
	missing20 := func(c Copy) Copy {
		c.Missed = 20
		return c
	}
	for name, c := range map[string]struct {
		copies []Copy
		want   int64
	}{
		"nothing":                         {nil, 0},
		"only a log":                      {[]Copy{{Pending: -1, LastWrite: 90}}, 0},
		"a database":                      {[]Copy{whole(40, 50, 0, 50)}, 40},
		"writes that are only in its log": {[]Copy{whole(40, 50, 2, 57)}, 42},
		"a log that was not counted":      {[]Copy{whole(40, 50, -1, 57)}, 47},
		"an older database, a longer log": {[]Copy{whole(40, 50, 0, 50), whole(30, 35, 25, 60)}, 50},
		"an older database, few writes":   {[]Copy{whole(40, 50, 0, 50), whole(39, 45, 2, 90)}, 42},
		"an older database, and log":      {[]Copy{whole(30, 35, 3, 38), whole(40, 50, 0, 50)}, 40},
		"a log beside a damaged database": {[]Copy{whole(40, 50, 0, 50), {LastWrite: 53}}, 43},
		"entries without a write":         {[]Copy{whole(40, 50, -1, 60), whole(40, 58, -1, 60)}, 42},
		"missed writes, a later index":    {[]Copy{missing20(whole(23, 53, 20, 51)), whole(23, 54, 0, 0)}, 43},
		"missed and later writes":         {[]Copy{missing20(whole(23, 53, 22, 55)), whole(23, 54, 0, 0)}, 44},
		"missed and few later writes":     {[]Copy{missing20(whole(23, 53, 22, 70)), whole(23, 54, 0, 0)}, 45},
		"missed writes, another's log":    {[]Copy{missing20(whole(23, 53, 20, 51)), {Pending: -1, LastWrite: 56}}, 46},
		"missed writes that another has":  {[]Copy{missing20(whole(23, 53, 20, 51)), whole(43, 54, 0, 51)}, 43},
	} {
		if got := findReach(c.copies, Progress{}).highest; got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
