package labtest

import (
	"flag"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
)

// skipUnlessSampled skips a test unless it is the day's one of these tests, which do the same in
// different layouts. Nothing is skipped with ETCDPLAY_MATRIX=all, or if -run chooses the tests.
func skipUnlessSampled(t *testing.T, tests []string) {
	t.Helper()
	if !slices.Contains(tests, t.Name()) {
		t.Fatalf("%s is not one of %v", t.Name(), tests)
	}
	taken := programtest.Sample(t, 1, tests)
	if flag.Lookup("test.run").Value.String() == "" && !slices.Contains(taken, t.Name()) {
		t.Skipf("today's sample has %s instead; -run or make matrix runs this one", taken[0])
	}
}
