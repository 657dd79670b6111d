//go:build faultinject

package check

import (
	"os"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/factstest"
)

// record appends the facts to the file $ETCDPLAY_FACTS, if that is set. The drills use it for TestRecordedFacts.
func record(f facts.Facts) {
	file := os.Getenv("ETCDPLAY_FACTS")
	if file == "" {
		return
	}
	if err := factstest.Append(file, f); err != nil {
		panic(err)
	}
}
