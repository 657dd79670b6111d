package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/backuptest"
)

// putDaySegment writes an empty file with the name of part n of a chain, which has the revisions up to 10n+5 and ends at
// noon of day n.
func putDaySegment(t *testing.T, c engine.Cluster, n int) string {
	t.Helper()
	span := segment.Span{After: int64(10*n - 5), Last: int64(10*n + 5), From: day(n - 1).Add(10 * time.Hour), Until: day(n).Add(10 * time.Hour)}
	return putSegmentName(t, c, int64(n), span)
}

func putSegmentName(t *testing.T, c engine.Cluster, part int64, span segment.Span) string {
	t.Helper()
	n := segment.Name{ClusterID: "c1", ID: "0123abcd", Cause: segment.Started, FirstPart: part, LastPart: part, Span: span}
	path := filepath.Join(c.Backups[0].Directory, "demo", backup.SegmentFile(n))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOldSegmentsExpireWithTheirBackup(t *testing.T) {
	for name, c := range map[string]struct {
		damagedDay int
		want       []int // the parts that stay
	}{
		"all intact":            {0, []int{4, 5, 6, 7, 8}},
		"an old one is damaged": {2, []int{2, 3, 4, 5, 6, 7, 8}},
	} {
		t.Run(name, func(t *testing.T) {
			w, cluster := backuptest.OpenPlace(t, engine.BackupKeep{Daily: 2})
			var stored string
			paths := map[int]string{}
			for n := 1; n <= 8; n++ {
				paths[n] = putDaySegment(t, cluster, n)
				if n == 3 && c.damagedDay > 0 {
					continue // so the damaged backup is the last before that day
				}
				stored = put(t, w, day(n), func(r *backup.Record) {
					r.Revision = int64(10 * n)
					if n == c.damagedDay {
						r.Object.Size++
					}
				})
			}
			prune(t, cluster, stored)
			for n, path := range paths {
				if _, err := os.Stat(path); (err == nil) != slices.Contains(c.want, n) {
					t.Errorf("part %d: got %v, want only %v to stay", n, err, c.want)
				}
			}
		})
	}
}

func TestRecordedWarnsOfAGap(t *testing.T) {
	_, c := backuptest.OpenPlace(t, engine.BackupKeep{})
	var warnings []string
	l := engine.Look{Cluster: c, Warn: func(_, detail string) { warnings = append(warnings, detail) }}
	expect := func(situation string, revision int64, want string) {
		t.Helper()
		warnings = nil
		_, err := observeRecorded(t.Context(), l, recordedArgs{Revision: &revision})
		if got := strings.Join(warnings, ""); err != nil || (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %q, %v; want %q", situation, got, err, want)
		}
	}
	expect("not recorded", 99, "")
	stopped := putDaySegment(t, c, 1)
	expect("stored", 15, "")
	expect("stopped", 16, "ends at revision 15")
	dir := c.Backups[0].Directory
	enginetest.Run(t, recordedType(), enginetest.Case{
		Cluster: c, Args: map[string]cty.Value{"revision": cty.NumberIntVal(15)}, Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
	})
	if err := os.WriteFile(stopped+backup.EndSuffix, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expect("ended", 16, "")

	now := time.Now().UTC().Truncate(time.Second)
	putSegmentName(t, c, 2, segment.Span{After: 15, Last: 20, From: now, Until: now})
	l.Say = func(string, ...any) {
		putSegmentName(t, c, 3, segment.Span{After: 20, Last: 30, From: now, Until: now})
	}
	expect("stored during the wait", 30, "")

	s, err := observeRecorded(t.Context(), l, recordedArgs{})
	if got := reportRecorded(recordedArgs{}, s).Warning; err != nil || !strings.Contains(got, "it is not known") {
		t.Errorf("no member answers: got %q, %v; want a warning", got, err)
	}
}
