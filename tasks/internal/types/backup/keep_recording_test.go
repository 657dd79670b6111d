package backup

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// TestBackupKeepsRecentRecording takes backups within one hour, as an operator does after an accident.
func TestBackupKeepsRecentRecording(t *testing.T) {
	w, c := backuptest.OpenPlace(t, engine.BackupKeep{Hourly: 24, Daily: 7})
	at := func(n int64) time.Time { return day(1).Add(time.Duration(n) * time.Minute) }
	var backups, segments []string
	for n := range int64(12) {
		segments = append(segments, putSegmentName(t, c, n+1, segment.Span{After: 10 * n, Last: 10*n + 10, From: at(n), Until: at(n + 1)}))
		if n%3 == 0 {
			backups = append(backups, put(t, w, at(n).Add(time.Second), func(r *backup.Record) { r.Revision = 10*n + 1 }))
		}
	}
	expectSegments := func(situation string, first int) {
		t.Helper()
		for i, path := range segments {
			if _, err := os.Stat(path); (err == nil) != (i >= first) {
				t.Errorf("%s: segment %d: got %v, want those from %d on to stay", situation, i, err, first)
			}
		}
	}
	remove := func(names []string, want ...string) {
		t.Helper()
		if got, err := tryRemove(t, c, removeArgs{ClusterID: "c1", Names: names}); err != nil || !slices.Equal(got, want) {
			t.Errorf("removed %q, %v; want %q", got, err, want)
		}
	}
	if got := prune(t, c, backups[3]); len(got.Removed) > 0 || got.Kept != 4 {
		t.Errorf("got %+v, want all four backups to stay", got)
	}
	remove(nil)
	expectSegments("retention", 0)

	remove(backups[2:3], backups[2])
	expectSegments("a backup within the window was named", 0)

	c.Backups[0].RecordingWindow = time.Second
	remove(nil, backups[0])
	expectSegments("a shorter window", 3)

	remove(backups[1:2], backups[1])
	expectSegments("the first backup was named", 9)
}
