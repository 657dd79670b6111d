package operation

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine/planfile"
)

// The signed hash covers the plan of each cluster, both for who reads the file and for a job.
func TestFleetPlanHoldsItsPlans(t *testing.T) {
	document := func(cluster, note string) string {
		plan := fmt.Sprintf(`{"cluster":{"name":%q},"notes":[%q]}`, cluster, note)
		return fmt.Sprintf(`{"etcdplay_plan":1,"hash":"sha256:%x","plan":%s}`, sha256.Sum256([]byte(plan)), plan)
	}
	f := &fleet.Fleet{ID: "20270101T000000Z-0001", Parallel: 1, Clusters: []fleet.Cluster{{Name: "a"}, {Name: "b"}}}
	p, err := NewFleetPlan(f, "a", func(cluster string) (*planfile.File, error) { return planfile.Read([]byte(document(cluster, "<&>"))) })
	if err != nil {
		t.Fatal(err)
	}
	for given, isRight := range map[string]bool{document("b", "<&>"): true, document("b", "other"): false, document("a", "<&>"): false} {
		p.plans["b"] = []byte(given)
		text, err := p.Write()
		if err != nil {
			t.Fatal(err)
		}
		_, ofReader := parseFleetPlan(text)
		saved := &fleet.Saved{Manifest: string(p.written), Plans: map[string]fleet.SavedPlan{"b": {Document: given}}}
		op := &Operation{Job: &Job{Link: &fleet.Link{Spec: f.Spec, Cluster: "b", Saved: saved}}}
		for _, err := range []error{ofReader, op.openPlanOfJob()} {
			if (err == nil) != isRight || err != nil && !strings.Contains(err.Error(), "replaced by another") {
				t.Errorf("%s: got %v", given, err)
			}
		}
		if op.signed.Hash != p.Hash {
			t.Errorf("the job counts the approvals of %s, want %s", op.signed.Hash, p.Hash)
		}
	}
}
