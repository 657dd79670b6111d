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
