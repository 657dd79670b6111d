package timers

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

func TestStoredOrigins(t *testing.T) {
	storedtest.EachFile(t, "timer/origin.json", storedtest.OpensWhole[Origin])
}

func TestStoredObservations(t *testing.T) {
	storedtest.EachFile(t, "state/etcdplay/recorder/*/members.json", storedtest.OpensWhole[observation])
}
