package planfile

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/storedtest"
)

// Read refuses a field that it does not know, and a plan that does not match its hash.
func TestStoredPlans(t *testing.T) {
	for _, pattern := range []string{"plan.json", "approved-plan.json", "state/etcdplay/runs/*/plan.json"} {
		storedtest.EachFile(t, pattern, func(t *testing.T, content []byte) {
			if _, err := Read(content); err != nil {
				t.Error(err)
			}
		})
	}
}
