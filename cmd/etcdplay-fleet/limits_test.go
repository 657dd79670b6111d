package main

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

// A thousand failed backups fit into a new history. Journals of runs that change clusters are never dropped.
func TestThousandFailuresFit(t *testing.T) {
	for _, changes := range []bool{false, true} {
		s := fleetState{Fleet: &fleet.Fleet{Changes: changes}, Journals: map[string][]byte{}, IsCurrent: true}
		s.Inputs.Clusters = map[string]fleet.Files{}
		for i := range 1000 {
			name := fmt.Sprint("pg-", i)
			note := strings.Repeat(rand.Text()+" the place for backups does not answer. ", 15)
			s.Fleet.Clusters = append(s.Fleet.Clusters, fleet.Cluster{Name: name, State: fleet.Failed, Run: rand.Text(), Note: note})
			s.Inputs.Clusters[name] = fleet.Files{name + ".hcl": []byte(strings.Repeat(fmt.Sprintf("host %q { address = %q }\n", name, rand.Text()), 10))}
			s.Journals[name] = make([]byte, 3420)
			_, _ = rand.Read(s.Journals[name]) // it never fails
		}
		if fits, kept := s.shrinkToFit(), len(s.Journals) == 1000; fits == changes || kept != changes || s.limits.isTooLarge != changes {
			t.Errorf("changes %t: got fits %t, journals kept %t, %+v", changes, fits, kept, s.limits)
		}
	}
}
