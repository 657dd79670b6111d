package world

import "testing"

func TestFindReach(t *testing.T) {
	whole := func(revision int64, applied uint64, pending int64, last uint64) Remains {
		return Remains{Readable: true, Revision: revision, Applied: applied, Pending: pending, LastWrite: last}
	}
	for name, c := range map[string]struct {
		all  []Remains
		want int64
	}{
		"nothing":                         {nil, 0},
		"only a log":                      {[]Remains{{Pending: -1, LastWrite: 90}}, 0},
		"a database":                      {[]Remains{whole(40, 50, 0, 50)}, 40},
		"writes that are only in its log": {[]Remains{whole(40, 50, 2, 57)}, 42},
		"a log that was not counted":      {[]Remains{whole(40, 50, -1, 57)}, 47},
		"an older database, a longer log": {[]Remains{whole(40, 50, 0, 50), whole(30, 35, 25, 60)}, 50},
		"an older database, few writes":   {[]Remains{whole(40, 50, 0, 50), whole(39, 45, 2, 90)}, 42},
		"an older database, and log":      {[]Remains{whole(30, 35, 3, 38), whole(40, 50, 0, 50)}, 40},
		"a log beside a damaged database": {[]Remains{whole(40, 50, 0, 50), {Revision: 99, Pending: 0, LastWrite: 53}}, 43},
		"entries without a write":         {[]Remains{whole(40, 50, -1, 60), whole(40, 58, -1, 60)}, 42},
		"skipped writes, a later index":   {[]Remains{whole(23, 53, 20, 51), whole(23, 54, 0, 0)}, 43},
		"skipped and later writes":        {[]Remains{whole(23, 53, 22, 55), whole(23, 54, 0, 0)}, 44},
		"skipped writes that another has": {[]Remains{whole(23, 53, 20, 51), whole(43, 54, 0, 51)}, 43},
	} {
		if got := FindReach(c.all).Highest; got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
