package page

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// The page of many clusters says what helps, right after its problem, and not only how to look again.
func TestOverviewHasTheRemedy(t *testing.T) {
	down := check.Finding{Level: check.Critical, Cause: "Member a does not serve.", Cure: "Start it.", Commands: []string{"etcdplay run start-member --var hosts=a"}}
	report := &check.Report{Level: check.Critical, Findings: []check.Finding{down, {Level: check.Warning, Cause: "The backup is old."}}}
	var b strings.Builder
	if err := WriteOverview(&b, Overview{Overview: render.CheckOverview([]render.Checked{{Cluster: "pg", Report: report}})}); err != nil {
		t.Fatal(err)
	}
	wantText(t, b.String(), down.Cause+" "+down.Cure+" "+down.Commands[0]+" The backup is old.")
}
