package schedulecmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/export/backup"
)

func TestNoticesAboveTheLimitWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var got []string
		n := startRecorderNotices(func(events []backup.RecordingEvent) {
			texts := lists.Map(events, func(e backup.RecordingEvent) string { return e.Text })
			got = append(got, fmt.Sprint(time.Since(began).Minutes(), " min: ", strings.Join(texts, " ")))
		}, noticeLimit{count: 2, period: time.Hour})
		for i := range 15 {
			n.add(backup.RecordingEvent{Text: fmt.Sprint(i)})
			time.Sleep(time.Minute)
		}
		time.Sleep(45*time.Minute + time.Second)
		n.add(backup.RecordingEvent{Text: "last"})
		time.Sleep(29 * time.Second)
		n.finish()
		want := []string{"0 min: 0", "1 min: 1", "60 min: 5 6 7 8 9 10 11 12 13 14", "60.5 min: last"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
