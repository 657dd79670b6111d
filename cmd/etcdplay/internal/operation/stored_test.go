package operation

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

// ReadFleetPlan refuses a field that it does not know.
func TestStoredFleetPlans(t *testing.T) {
	storedtest.EachFile(t, "fleet-plan.json", func(t *testing.T, content []byte) {
		file := filepath.Join(t.TempDir(), "plan.json")
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadFleetPlan(file); err != nil {
			t.Error(err)
		}
	})
}
