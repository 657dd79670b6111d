package provenance

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredMarkers(t *testing.T) {
	storedtest.EachFile(t, "host/RESTORED.json", storedtest.OpensWhole[Marker])
}

func TestStoredRestorePoints(t *testing.T) {
	storedtest.EachFile(t, "host/*.restore-point-*.json", storedtest.OpensWhole[RestorePoint])
}
