package backup

import (
	"strings"
	"testing"
	"time"
)

// stored returns a complete and tested backup that was taken on that day at 02:15.
func stored(day, place string) Backup {
	taken, err := time.Parse(time.DateTime, day+" 02:15:00")
	if err != nil {
		panic(err)
	}
	return Backup{
		Place: place, State: Complete,
		Name: taken.Format("20060102T150405Z") + "-48c6", Cluster: "prod", Taken: taken.Add(300 * time.Millisecond), Revision: 7, Trial: &Trial{Etcd: "3.6.16"},
	}
}

func TestChoose(t *testing.T) {
	untested, damaged, newer := stored("2026-12-24", "nas"), stored("2026-12-23", "nas"), stored("2026-12-22", "nas")
	untested.Trial = nil
	damaged.State, damaged.Problem = Damaged, "it has 3 bytes, not 5"
	newer.State, newer.Problem = Newer, "it was stored by etcdplay 9.0.0"
	all := []Backup{untested, damaged, newer, stored("2026-12-21", "nas"), stored("2026-12-21", "s3"), stored("2026-12-20", "nas")}
	old := all[5].Name
	for _, c := range []struct {
		name   string
		want   string // the name of the backup, or the error
		copies int
		notes  int
	}{
		{"latest", all[3].Name, 2, 3},
		{"2026-12-21", all[3].Name, 2, 0},
		{"2026-12-21T02:15:00Z", all[3].Name, 2, 0}, // as it is listed
		{"2026-12-21T03:14:59+01:00", old, 1, 0},
		{"2026-12-21 02:15Z", all[3].Name, 2, 0},
		{"2026-12-21 02:14Z", old, 1, 0},
		{"2026-12-21T03:15+01:00", all[3].Name, 2, 0},
		{"2026-12-21 02:15:00 UTC", all[3].Name, 2, 0},
		{"2026-12-21 02:14:59 UTC", old, 1, 0},
		{"20261221T021500Z", all[3].Name, 2, 0},
		{"2026-12-21 02:15", "A time needs a time zone", 0, 0},
		{"2026-12-20", old, 1, 0},
		{"2027-01-01", all[3].Name, 2, 3},
		{old, old, 1, 0},
		{untested.Name, untested.Name, 1, 0},
		{damaged.Name, "it has 3 bytes", 0, 0},
		{newer.Name, "etcdplay 9.0.0", 0, 0},
		{"2026-12-19", "no verified backup, up to 2026-12-19", 0, 0},
		{"yesterday", `there is no backup "yesterday"`, 0, 0},
	} {
		got, err := Choose(all, c.name, Wanted{Now: untested.Taken})
		if err != nil {
			if c.copies > 0 || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got error %v, want %s", c.name, err, c.want)
			}
			continue
		}
		if len(got.Copies) != c.copies || len(got.notes) != c.notes || got.Copies[0].Name != c.want {
			t.Errorf("%s: got %+v, want %d copies of %s and %d notes", c.name, got, c.copies, c.want, c.notes)
		}
	}
}

func TestChooseWarnsOfUnverified(t *testing.T) {
	for revision, want := range map[int64]int{7: 0, 8: 1} {
		unverified := stored("2026-12-24", "nas")
		unverified.Trial, unverified.Revision = nil, revision
		got, err := Choose([]Backup{unverified, stored("2026-12-01", "nas")}, Latest, Wanted{Now: unverified.Taken})
		if err != nil || len(got.Doubts) != want {
			t.Errorf("revision %d: got %q, %v; want %d warnings", revision, got.Doubts, err, want)
		}
	}
}
