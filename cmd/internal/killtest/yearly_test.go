package killtest

import (
	"flag"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/programtest"
)

// yearlyTests take minutes together, so each day has one.
var yearlyTests = []string{"TestKillCertificates", "TestKillTLS", "TestKillEnableAuth", "TestKillMove", "TestMoveUnderLoad"}

// awaitItsDay skips one of yearlyTests on the other days, unless -run chooses the tests.
func awaitItsDay(t *testing.T) {
	if !slices.Contains(yearlyTests, t.Name()) {
		t.Fatal("it is not in yearlyTests")
	}
	if flag.Lookup("test.run").Value.String() == "" && !slices.Contains(programtest.Sample(t, 1, yearlyTests), t.Name()) {
		t.Skip("not in the day's sample")
	}
}

var releases = []string{"3.4", "3.5", "3.6", "3.7"}

// onReleases runs a test with the etcd of one of the releases, or of each with ETCDPLAY_MATRIX=all.
func onReleases(t *testing.T, releases []string, test func(t *testing.T, etcd string)) {
	for _, release := range programtest.Sample(t, 1, releases) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			test(t, programtest.Etcd(t, release))
		})
	}
}
