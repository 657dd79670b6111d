package backup

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

func TestHashesAreComparedDaily(t *testing.T) {
	voters, replaced := []string{"a", "b", "c"}, []string{"a", "b", "d"}
	night := time.Date(2026, 12, 24, 23, 0, 0, 0, time.UTC)
	equal, different := &examine.Comparison{Equal: true}, &examine.Comparison{Different: []string{"c"}}
	for name, c := range map[string]struct {
		last   *examine.Comparison
		voters []string
		after  time.Duration
		want   bool
	}{
		"after midnight":       {equal, voters, 2 * time.Hour, false},
		"a little early":       {equal, voters, 23 * time.Hour, true},
		"after a failure":      {nil, voters, time.Minute, true},
		"after a missing hash": {&examine.Comparison{Equal: true, Missing: voters[:1]}, voters, time.Minute, true},
		"after a difference":   {different, voters, time.Minute, false},
		"after a repair":       {different, replaced, time.Minute, true},
		"another replacement":  {equal, replaced, time.Minute, false},
		"one member":           {equal, voters[:1], 48 * time.Hour, false},
	} {
		if got := isHashDue(newHashCheck(c.last, voters, night), c.voters, true, night.Add(c.after)); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
	if isHashDue(newHashCheck(nil, voters, night), voters, false, night.Add(time.Minute)) {
		t.Error("each backup compares the members again while a voter is down")
	}
}

func TestOnlyEqualHashesEndADifference(t *testing.T) {
	voters := []string{"a", "b", "c"}
	known := newHashCheck(&examine.Comparison{Different: []string{"c"}}, voters, minute(1))
	for later, want := range map[*examine.Comparison]bool{nil: true, {}: true, {Equal: true, Missing: []string{"c"}}: true, {Equal: true}: false} {
		next := newHashCheck(later, voters, minute(2))
		if known.Merge(next).Suspects("c") != want || next.Merge(known).Suspects("c") != want {
			t.Errorf("after %+v: want a difference: %t", later, want)
		}
	}
}

func TestBackupOfOddMember(t *testing.T) {
	p := new(past).backUp("a", 200, 90).backUp("a", 100, 70).backUp("a", 10, 50)
	equal := newHashCheck(&examine.Comparison{Equal: true}, nil, minute(11))
	p.Backups[0].Hashes = equal.Merge(newHashCheck(&examine.Comparison{Different: []string{"ma"}}, nil, minute(201)))
	if expired := backup.ListExpired(p.Backups, p.Backups[0], engine.BackupKeep{Hourly: 1}); len(expired) != 1 || expired[0].Name != "b100" {
		t.Errorf("got %q, want that only b100 expires", namesOf(expired))
	}
	backup.MarkSuspects(p.Backups)
	c, err := backup.Choose(p.Backups, backup.Latest, backup.Wanted{Now: minute(1000)})
	if err != nil || c.Copies[0].Name != "b10" || len(c.Doubts) == 0 || p.list().Choose("a").Name != "b10" {
		t.Errorf("got %+v, %v, want the good backup, with a warning", c, err)
	}
}
