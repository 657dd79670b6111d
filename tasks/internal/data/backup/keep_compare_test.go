package backup

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

func TestExtraDeletionsOfKeep(t *testing.T) {
	type keep = engine.BackupKeep
	w, c := backuptest.OpenPlace(t, keep{})
	c.ID = "c1"
	for n := range 5 {
		put(t, w, day(n+1), nil)
		put(t, w, day(n+11), func(r *Record) { r.ClusterID = "c2" })
	}
	for _, test := range []struct {
		former, now keep
		isLess      bool
		want        int
	}{
		{keep{Daily: 90}, keep{Daily: 2}, true, 4},
		{keep{Daily: 4}, keep{Daily: 2}, true, 2},
		{keep{}, keep{Daily: 2}, true, 4},
		{keep{Daily: 1, Monthly: 2}, keep{Daily: 1}, true, 1},
		{keep{Daily: 90}, keep{Daily: 30}, true, 0},
		{keep{Daily: 9}, keep{Hourly: 1, Daily: 9}, true, 0},
		{keep{Daily: 2}, keep{Daily: 2}, false, 0},
		{keep{Daily: 2}, keep{Daily: 3}, false, 0},
		{keep{Daily: 2}, keep{}, false, 0},
	} {
		p, former := c.Backups[0], engine.BackupPlace{Keep: test.former}
		p.Keep = test.now
		got, _, err := CountExtraDeletions(t.Context(), engine.Look{Cluster: c}, p, former)
		if err != nil || got != test.want || KeepsLess(p, former) != test.isLess {
			t.Errorf("%+v: got %d, %t, %v", test, got, KeepsLess(p, former), err)
		}
	}
}

func TestExtraDeletionsOfWindow(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 7})
	at := func(n int64) time.Time { return day(1).Add(time.Duration(n) * time.Minute) }
	for n := range int64(12) {
		putSegmentName(t, c, n+1, segment.Span{After: 10 * n, Last: 10*n + 10, From: at(n), Until: at(n + 1)})
		if n%3 == 0 {
			put(t, w, at(n).Add(time.Second), func(r *Record) { r.Revision = 10*n + 1 })
		}
	}
	former := c.Backups[0]
	c.Backups[0].RecordingWindow = time.Second
	if !KeepsLess(c.Backups[0], former) || KeepsLess(former, c.Backups[0]) {
		t.Error("the shorter window is not recognized")
	}
	backups, segments, err := CountExtraDeletions(t.Context(), engine.Look{Cluster: c}, c.Backups[0], former)
	if err != nil || backups != 2 || segments != 6 {
		t.Errorf("got %d backups, %d segments, %v; want 2 and 6", backups, segments, err)
	}
}
