package killtest

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

var releases = []string{"3.4", "3.5", "3.6", "3.7"}

// onReleases runs a test with each release of etcd, and both ways to end a killed run.
func onReleases(t *testing.T, releases []string, test func(t *testing.T, etcd string, aborts bool)) {
	sample.Each(t, "etcd", releases, func(t *testing.T, release string) {
		onEndings(t, func(t *testing.T, aborts bool) { test(t, programtest.Etcd(t, release), aborts) })
	})
}

// onEndings runs a test that resumes killed runs, and one that aborts them.
func onEndings(t *testing.T, test func(t *testing.T, aborts bool)) {
	sample.Each(t, "then", []string{"resume", "abort"}, func(t *testing.T, then string) {
		conntest.SkipSlow(t, "kills runs for minutes")
		test(t, then == "abort")
	})
}

// drawSecondKill returns what kills the first resume after a point as well, for one point in five.
func drawSecondKill(t *testing.T, point int) (env []string) {
	if sample.Draw(t, fmt.Sprint("second kill after ", point), 5) > 0 {
		return nil
	}
	return []string{fmt.Sprint("ETCDPLAY_KILL_AT=", 3+sample.Draw(t, fmt.Sprint("second point after ", point), 7))}
}

// abortNewRun aborts the run that is not among these journals, if it has begun and not ended.
func (s *scenario) abortNewRun(before []string) (out string) {
	s.t.Helper()
	for _, journal := range s.runs() {
		if slices.Contains(before, journal) {
			continue
		}
		var code int
		if code, out = s.etcdplay(nil, "abort", "--yes", filepath.Base(filepath.Dir(journal))); code != 0 && !strings.Contains(out, "was never started:") {
			s.t.Errorf("abort: exit code %d\n%s", code, out)
		}
	}
	return out
}
