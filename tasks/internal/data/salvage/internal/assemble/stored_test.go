package assemble

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredReports(t *testing.T) {
	storedtest.EachFile(t, "salvaged.db.salvage.json", storedtest.OpensWhole[Report])
}
