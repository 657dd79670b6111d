package fleet

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredFleetRuns(t *testing.T) {
	storedtest.EachFile(t, "state/etcdplay/fleet*/*/journal", func(t *testing.T, content []byte) {
		loaded, err := journal.Load(content)
		if err != nil {
			t.Fatal(err)
		}
		storedtest.OpensWhole[firstLine](t, loaded.Payloads[0])
		for _, line := range loaded.Payloads[1:] {
			if string(line) != `{"t":"end"}` { // which closes any journal
				storedtest.OpensWhole[Event](t, line)
			}
		}
	})
}
