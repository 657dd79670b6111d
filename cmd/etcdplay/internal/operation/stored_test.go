package operation

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

// ReadFleetPlan refuses a field that it does not know.
func TestStoredFleetPlans(t *testing.T) {
	storedtest.EachFileOnDisk(t, "fleet-plan.json", func(t *testing.T, file string) {
		if _, err := ReadFleetPlan(file); err != nil {
			t.Error(err)
		}
	})
}
