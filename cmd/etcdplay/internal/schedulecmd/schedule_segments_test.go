package schedulecmd

import (
	"errors"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/tasks/backup"
)

func TestAgeOfLastSegment(t *testing.T) {
	now := time.Now()
	aged := func(age time.Duration) backup.Contents {
		return backup.Contents{Ranges: []backup.Range{{Until: now.AddDate(0, 0, -9)}, {Until: now.Add(-age)}}}
	}
	fresh, ended := aged(8*time.Second), aged(time.Hour)
	ended.Ranges[1].Ended = true
	for name, c := range map[string]struct {
		places []backup.Contents
		want   string
	}{
		"one destination lags": {[]backup.Contents{fresh, aged(2 * time.Hour), fresh}, "2h00m00s ago"},
		"others are not used":  {[]backup.Contents{{}, ended, fresh}, "8s ago"},
		"one cannot be read":   {[]backup.Contents{fresh, {Err: errors.New("access denied")}}, "unknown"},
		"nothing is stored":    {[]backup.Contents{{}}, "unknown"},
		"a wrong clock":        {[]backup.Contents{aged(-time.Hour)}, "1h00m00s in the future"},
	} {
		last, err := findMostLagging(c.places)
		got := describeRecorder(timers.Recorder{State: "running", LastSegment: last.Until}, now)
		if got != "running, last segment "+c.want || (err != nil) != (c.want == "unknown") {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
