package backup

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredRecords(t *testing.T) {
	storedtest.EachFile(t, "*/demo/*.json", storedtest.OpensWhole[Record])
}
