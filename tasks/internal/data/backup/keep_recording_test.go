package backup

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

func TestWindowLength(t *testing.T) {
	for keep, hours := range map[engine.BackupKeep]time.Duration{
		{Hourly: 2}: 24, {Hourly: 60, Daily: 2}: 60, {Daily: 3}: 72, {Daily: 30}: 168, {Weekly: 1}: 168, {Monthly: 1}: 168, {}: 168,
	} {
		if got := findWindowLength(engine.BackupPlace{Keep: keep}); got != hours*time.Hour {
			t.Errorf("%+v: got %s, want %s", keep, got, hours*time.Hour)
		}
		if got := findWindowLength(engine.BackupPlace{Keep: keep, RecordingWindow: time.Hour}); got != time.Hour {
			t.Errorf("%+v: got %s, want the hour that is set", keep, got)
		}
	}
}

func TestWrongClockDoesNotMoveWindow(t *testing.T) {
	const x, ahead = "c1/x/start", 100_000
	begun := stock{}.backup("A", "c1", 12, 1, 100).part(x, 1, 10, 20, 0, 10)
	for name, c := range map[string]struct {
		stock
		now  int
		want bool
	}{
		"the time has passed":       {begun.part("c1/y/start", 1, 30, 40, ahead, ahead+10), ahead + 10, false},
		"nothing more was recorded": {begun, ahead, true},
		"another cluster ID":        {begun.part("c2/y/cluster", 1, 30, 40, ahead, ahead+10), ahead + 10, true},
		"a recorder is ahead":       {begun.part("c1/y/start", 1, 30, 40, ahead, ahead+10), 20, true},
		"both clocks have jumped":   {begun.part("c1/y/start", 1, 30, 40, 20, 30).part("c1/y/start", 2, 40, 50, ahead, ahead+10), ahead + 10, true},
	} {
		window := placeListing{now: minute(c.now), Segments: c.names}.findWindow(c.backups)
		if window.Bases["A"] != c.want || window.Segments[c.names[0]] != c.want {
			t.Errorf("%s: got %+v, want the first backup and segment in it: %t", name, window, c.want)
		}
	}
}
