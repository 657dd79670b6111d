package schedulecmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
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
		"one destination lags": {[]backup.Contents{fresh, aged(2 * time.Hour), fresh}, "2h0m0s ago"},
		"others are not used":  {[]backup.Contents{{}, ended, fresh}, "8s ago"},
		"one cannot be read":   {[]backup.Contents{fresh, {Err: errors.New("access denied")}}, "unknown"},
		"nothing is stored":    {[]backup.Contents{{}}, "unknown"},
		"a wrong clock":        {[]backup.Contents{aged(-time.Hour)}, "1h0m0s in the future"},
	} {
		last, err := findMostLagging(c.places)
		got := describeRecorder(timers.Recorder{State: "running", LastSegment: last.Until}, now)
		if got != "running, last segment "+c.want || (err != nil) != (c.want == "unknown") {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}

func TestLastSegmentOfInventory(t *testing.T) {
	dir := t.TempDir()
	const inventory = `inventory { language = 1 }
host "a" { address = "127.0.0.1" }
cluster "demo" { members = ["a"] }
backup "disk" { directory = "backups" }
`
	err := os.CopyFS(dir, fstest.MapFS{
		"inventory.hcl": {Data: []byte(inventory)},
		"backups/demo/segments/c1_0123abcd-start_0000000001-0000000001_1-5_20200301T020000.000Z-20200301T020010.000Z.seg": {},
	})
	if err != nil {
		t.Fatal(err)
	}
	var f scheduleFlags
	f.on, f.Inventory = "nas", filepath.Join(dir, "inventory.hcl")
	ui := console.New(nil, strings.NewReader(""), t.Output(), t.Output(), []string{"HOME=" + dir})
	own, other := &timers.Recorder{Unit: "the-unit"}, &timers.Recorder{}
	got := addLastSegments(ui, f, []timers.Timer{{Cluster: "demo", Recorder: own}, {Cluster: "demo", Recorder: other, Origin: &timers.Origin{Cluster: "demo"}}, {}})
	got += string(report.JSON(own)) + string(report.JSON(other))
	for _, want := range []string{
		"disk has no current segment", "journalctl -u the-unit", `"last_segment":"2020-03-01T02:00:10Z"}`,
		"another cluster with that name", `"state":"","last_segment_problem":"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s in it", got, want)
		}
	}
}
