package backup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// sized returns a backup of that day in March.
func sized(n int, id string, revision, keys int64) Backup {
	b := Backup{Record: smallRecord(day(n)), State: Complete, Place: "here"}
	b.ClusterID, b.Revision, b.TotalKeys = id, revision, keys
	return b
}

func TestDoubts(t *testing.T) {
	later := sized(9, "a", 90, 100)
	later.Version = "3.7.0"
	for name, c := range map[string]struct {
		all   []Backup // newest first
		id    string
		day   int
		doubt string
	}{
		"plain":                {[]Backup{sized(9, "a", 90, 80), sized(8, "a", 80, 100)}, "a", 9, ""},
		"one ID, not known":    {[]Backup{sized(9, "a", 90, 100)}, "", 9, ""},
		"backup since restore": {[]Backup{sized(9, "a", 70, 100), sized(8, "b", 80, 100)}, "a", 9, ""},
		"two clusters":         {[]Backup{sized(9, "b", 90, 100), sized(8, "a", 80, 100)}, "a", 8, "a newer backup was not chosen: backup 20260309T020000Z-0a1b is from another cluster"},
		"none since restore":   {[]Backup{sized(9, "b", 90, 100), sized(8, "b", 80, 100)}, "a", 9, "is from another cluster"},
		"two IDs, not known":   {[]Backup{sized(9, "b", 90, 100), sized(8, "a", 80, 100)}, "", 9, "may be from another cluster"},
		"clock ahead":          {[]Backup{sized(20, "a", 70, 100), sized(8, "a", 80, 100)}, "a", 8, "a time in the future"},
		"clock was ahead":      {[]Backup{sized(9, "a", 70, 100), sized(8, "a", 80, 100)}, "a", 9, "a clock was wrong"},
		"this clock is behind": {[]Backup{sized(21, "a", 90, 100), sized(20, "a", 80, 100)}, "a", 21, "a time in the future"},
		"emptied":              {[]Backup{sized(9, "a", 90, 0), sized(8, "a", 80, 1)}, "a", 8, "has 0 keys"},
		"much smaller":         {[]Backup{sized(9, "a", 90, 40), sized(8, "a", 85, 40), sized(7, "a", 80, 100)}, "a", 7, "has 40 keys"},
		"smaller for a week":   {[]Backup{sized(9, "a", 90, 40), sized(2, "a", 85, 40), sized(1, "a", 80, 100)}, "a", 9, ""},
		"made anew":            {[]Backup{sized(9, "a", 1, 0), sized(8, "b", 80, 100)}, "a", 9, "when the cluster ID was b"},
		"after a downgrade":    {[]Backup{later, sized(8, "a", 80, 100)}, "a", 8, "which etcd 3.6 cannot read"},
	} {
		MarkSmall(c.all)
		got, err := Choose(c.all, Latest, Wanted{clusterID: c.id, server: "3.6", Now: day(10)})
		if err != nil {
			t.Fatal(name, err)
		}
		doubts := strings.Join(got.Doubts, "; ")
		if got.Copies[0].Taken.Day() != c.day || !strings.Contains(doubts, c.doubt) || c.doubt == "" && doubts != "" {
			t.Errorf("%s: got %s with the doubts %q, want day %d with %q", name, got.Copies[0].Name, doubts, c.day, c.doubt)
		}
	}
}

// TestSmallDisplacesNone makes a backup every twenty minutes, for ten days after most keys were deleted.
func TestSmallDisplacesNone(t *testing.T) {
	for _, keys := range []int64{0, 10} {
		good := sized(1, "a", 80, 100)
		all := []Backup{good}
		for at := good.Taken; at.Before(day(11)); {
			at = at.Add(20 * time.Minute)
			b := Backup{Record: smallRecord(at), State: Complete}
			b.ClusterID, b.TotalKeys = "a", keys
			old := namesOf(ListExpired(all, b, engine.BackupKeep{Hourly: 2, Daily: 2}))
			all = slices.DeleteFunc(slices.Insert(all, 0, b), func(b Backup) bool { return slices.Contains(old, b.Name) })
		}
		MarkSmall(all)
		if all[len(all)-1].Name != good.Name || len(all) > 6 || (all[0].SmallerThan != nil) != (keys == 0) {
			t.Errorf("%d keys: %q are left, and the newest has the warning %q", keys, namesOf(all), all[0].SizeWarning())
		}
	}
}

// TestEmptyUseUpNoCount keeps as many good backups as before the cluster lost its keys.
func TestEmptyUseUpNoCount(t *testing.T) {
	var all []Backup
	for i, keys := range []int64{100, 100, 100, 100, 0, 0, 0} {
		all = append(all, sized(i+1, "a", 80, keys))
	}
	if got, want := namesOf(ListExpired(all, all[6], engine.BackupKeep{Daily: 3})), namesOf(all[:1]); !slices.Equal(got, want) {
		t.Errorf("%q have expired, want %q", got, want)
	}
}

// TestTwoRunsAtOnce keeps the backup of a run that may not have ended.
func TestTwoRunsAtOnce(t *testing.T) {
	first, second := sized(1, "a", 80, 100), sized(1, "a", 80, 100)
	second.Name, second.Taken = "second", first.Taken.Add(time.Second)
	for stored, want := range map[time.Duration]int{time.Second / 2: 1, 2 * time.Second: 0} {
		first.Stored = first.Taken.Add(stored)
		if got := ListExpired([]Backup{second, first}, second, engine.BackupKeep{Hourly: 1}); len(got) != want {
			t.Errorf("stored after %s: %d have expired, want %d", stored, len(got), want)
		}
	}
}
