package backup

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// made returns a backup that was taken at this time, such as "03-01 02:00", in 2026. A word after
// that describes it: untried, damaged, newer or foreign.
func made(t testing.TB, text string) Backup {
	t.Helper()
	at, word := text, ""
	if len(text) > len("01-02 15:04") {
		at, word = text[:len("01-02 15:04")], text[len("01-02 15:04")+1:]
	}
	taken, err := time.Parse("2006-01-02 15:04", "2026-"+at)
	if err != nil {
		t.Fatal(err)
	}
	b := Backup{State: Complete, Name: text, ClusterID: "c1", Taken: taken, Trial: &Trial{}}
	switch word {
	case "untried":
		b.Trial = nil
	case "damaged":
		b.State = Damaged
	case "newer":
		b.State = Newer
	case "foreign":
		b.ClusterID = "c2"
	case "", "again":
	default:
		t.Fatalf("unknown word %q", word)
	}
	return b
}

func TestListExpired(t *testing.T) {
	for _, c := range []struct {
		name    string
		keep    engine.BackupKeep
		stored  string
		others  []string
		expired []string
	}{
		{
			"the newest of each day",
			engine.BackupKeep{Daily: 2},
			"03-03 02:00",
			[]string{"03-02 23:00", "03-02 01:00", "03-01 23:59"},
			[]string{"03-02 01:00", "03-01 23:59"},
		},
		{
			"the newest of each hour",
			engine.BackupKeep{Hourly: 2},
			"03-03 02:10",
			[]string{"03-03 02:00", "03-03 01:59", "03-03 01:58", "03-03 00:59"},
			[]string{"03-03 02:00", "03-03 01:58", "03-03 00:59"},
		},
		{"weeks begin on Monday", engine.BackupKeep{Weekly: 2}, "03-09 02:00", // a Monday
			[]string{"03-08 02:00", "03-07 02:00", "03-02 02:00", "03-01 02:00"}, []string{"03-07 02:00", "03-02 02:00", "03-01 02:00"}},
		{
			"months",
			engine.BackupKeep{Monthly: 2},
			"03-01 00:00",
			[]string{"02-28 23:59", "02-27 00:00", "01-31 00:00"},
			[]string{"02-27 00:00", "01-31 00:00"},
		},
		{
			"days without a backup do not count",
			engine.BackupKeep{Daily: 3},
			"03-30 02:00",
			[]string{"03-10 02:00", "02-01 02:00", "01-01 02:00"},
			[]string{"01-01 02:00"},
		},
		{
			"all of the last 24 hours, without a count of hours",
			engine.BackupKeep{Daily: 1},
			"03-05 16:00",
			[]string{"03-05 15:59", "03-05 01:00", "03-04 16:01", "03-04 16:00"},
			[]string{"03-04 16:00"},
		},
		{"all counts zero", engine.BackupKeep{}, "03-30 02:00", []string{"03-10 02:00", "02-01 02:00"}, nil},
		{
			"the newest tried one stays",
			engine.BackupKeep{Daily: 1},
			"03-05 02:00 untried",
			[]string{"03-04 02:00 untried", "03-03 02:00", "03-02 02:00"},
			[]string{"03-04 02:00 untried", "03-02 02:00"},
		},
		{
			"untried ones do not take the place of tried ones",
			engine.BackupKeep{Daily: 2},
			"03-05 02:00 untried",
			[]string{"03-04 02:00 untried", "03-03 02:00", "03-02 02:00", "03-01 02:00"},
			[]string{"03-01 02:00"},
		},
		{
			"the tried one of a day stays, not a later untried one",
			engine.BackupKeep{Daily: 2},
			"03-06 02:00",
			[]string{"03-04 20:00 untried", "03-04 02:00"},
			[]string{"03-04 20:00 untried"},
		},
		{
			"damaged ones do not count and stay",
			engine.BackupKeep{Daily: 2},
			"03-05 02:00",
			[]string{"03-04 02:00 damaged", "03-03 02:00", "03-02 02:00"},
			[]string{"03-02 02:00"},
		},
		{"a later format stays", engine.BackupKeep{Daily: 1}, "03-05 02:00", []string{"03-04 02:00 newer"}, nil},
		{"another cluster of that name stays", engine.BackupKeep{Daily: 1}, "03-05 02:00", []string{"03-04 02:00 foreign"}, nil},
		{
			"the clock was ahead once",
			engine.BackupKeep{Daily: 2},
			"03-05 02:00",
			[]string{"12-31 02:00", "03-04 02:00", "03-03 02:00"},
			[]string{"03-03 02:00"},
		},
		{"the clock is behind now", engine.BackupKeep{Daily: 1}, "01-01 00:00", []string{"03-04 02:00", "03-03 02:00"}, nil},
		{"two at the same time", engine.BackupKeep{Daily: 1}, "03-05 02:00", []string{"03-05 02:00 again"}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			stored := made(t, c.stored)
			all := []Backup{stored}
			for _, text := range c.others {
				all = append(all, made(t, text))
			}
			if got := namesOf(ListExpired(all, stored, c.keep)); !slices.Equal(got, c.expired) {
				t.Errorf("expired: %q, want %q", got, c.expired)
			}
			if got := namesOf(ListExpired(all[1:], stored, c.keep)); !slices.Equal(got, c.expired) {
				t.Errorf("expired before it is stored: %q, want %q", got, c.expired)
			}
		})
	}
}

func namesOf(all []Backup) []string {
	var names []string
	for _, b := range all {
		names = append(names, b.Name)
	}
	return names
}

// TestKeepLaws holds for any backups and counts that no rule costs a backup which another one keeps.
func TestKeepLaws(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	random := func(name string) Backup {
		b := Backup{State: Complete, Name: name, ClusterID: "c1", Taken: begin.Add(time.Duration(r.IntN(60*24)) * time.Hour)}
		if r.IntN(4) > 0 {
			b.Trial = &Trial{}
		}
		switch r.IntN(20) {
		case 0:
			b.State = Damaged
		case 1:
			b.State = Newer
		case 2:
			b.ClusterID = "c2"
		}
		return b
	}
	for range 1000 {
		keep := engine.BackupKeep{Hourly: r.IntN(4), Daily: r.IntN(4), Weekly: r.IntN(4), Monthly: r.IntN(4)}
		var all []Backup
		for i := range 1 + r.IntN(40) {
			all = append(all, random(fmt.Sprintf("b%02d", i)))
		}
		stored := all[r.IntN(len(all))]
		stored.State = Complete
		all[slices.IndexFunc(all, func(b Backup) bool { return b.Name == stored.Name })] = stored
		describe := func() string {
			var b strings.Builder
			for _, x := range all {
				fmt.Fprintf(&b, "\n%s %s %s %s tried %t", x.Name, x.Taken.Format("01-02 15:04"), x.State, x.ClusterID, x.Trial != nil)
			}
			return fmt.Sprintf("keep %+v, stored %s:%s", keep, stored.Name, b.String())
		}

		expired := ListExpired(all, stored, keep)
		gone := func(list []Backup, name string) bool {
			return slices.ContainsFunc(list, func(b Backup) bool { return b.Name == name })
		}
		left := slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return gone(expired, b.Name) })
		if keep == (engine.BackupKeep{}) && len(expired) > 0 {
			t.Fatalf("removed %q without a count; %s", namesOf(expired), describe())
		}
		if gone(expired, stored.Name) {
			t.Fatalf("removed what was just stored; %s", describe())
		}
		if newest := newestTried(all); newest != "" && gone(expired, newest) {
			t.Fatalf("removed %s, the newest that was tried; %s", newest, describe())
		}
		if again := ListExpired(left, stored, keep); len(again) > 0 {
			t.Fatalf("a second call removes %q; %s", namesOf(again), describe())
		}
		shuffled := slices.Clone(all)
		r.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
		if other := ListExpired(shuffled, stored, keep); !slices.Equal(namesOf(other), namesOf(expired)) {
			t.Fatalf("another order gives %q, not %q; %s", namesOf(other), namesOf(expired), describe())
		}

		// One more that is untried, damaged or from the future costs no tried one.
		odd := random("odd")
		if odd.State == Complete && !odd.Taken.After(stored.Taken) {
			odd.Trial = nil
		}
		for _, b := range ListExpired(append(slices.Clone(all), odd), stored, keep) {
			if b.Trial != nil && !gone(expired, b.Name) {
				t.Fatalf("%+v costs %s; %s", odd, b.Name, describe())
			}
		}
	}
}

// newestTried returns the name of the newest backup that can be restored and was tried; "" if there
// is none.
func newestTried(all []Backup) string {
	sorted := slices.SortedFunc(slices.Values(all), CompareAge)
	i := slices.IndexFunc(sorted, func(b Backup) bool { return b.State == Complete && b.Trial != nil })
	if i < 0 {
		return ""
	}
	return sorted[i].Name
}
