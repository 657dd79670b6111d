package runs

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/internal/disktest"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// An abort after a power cut needs the run's plan and sources.
func TestSyncOrder(t *testing.T) {
	disktest.Check(t, func(dir string) {
		if err := history.WriteCopies(dir, map[string][]byte{"a.hcl": []byte("a")}, map[string][]byte{history.PlanName: []byte("{}")}); err != nil {
			t.Fatal(err)
		}
	}, `
		mkdir sources
		create plan.json
		write plan.json
		create sources/a.hcl
		write sources/a.hcl
		sync plan.json
		sync sources/a.hcl
		sync sources
		sync .
	`)
}
