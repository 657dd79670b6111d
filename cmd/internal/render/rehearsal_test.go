package render

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestRehearsal(t *testing.T) {
	r := &rehearsal.Result{
		Status: runs.OK, Seconds: 9, Exposed: 4,
		Steps: []rehearsal.Step{
			{Address: "task.look", Seconds: 1},
			{Address: "task.add", Changed: true, Seconds: 4, Exposed: 4, Stall: 0.05},
		},
		Stops: []rehearsal.Stop{{Address: "task.add", Killed: "e1", Status: runs.OK, Seconds: 7, Commands: []string{"etcdplay resume"}}},
	}
	want := `
STEP           HOST  TOOK  NONE MAY FAIL FOR  NO WRITES FOR
task.add       -     4s    4s                 -
the whole run        9s    4s                 -

IF THE RUN STOPS AT  AND A MEMBER DIES  DO               WHICH TAKES
task.add             e1                 etcdplay resume  7s

Nothing was found that would fail.
`
	if got := (Paint{}).Rehearsal(r); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	r.Stops[0].Status, r.Stops[0].Message = runs.Failed, "no quorum"
	r.Findings = []rehearsal.Finding{{Host: "e3", Text: "Its disk is too small.", Help: "Make room."}}
	got := (Paint{}).Rehearsal(r)
	for _, part := range []string{"Would fail: e3: Its disk is too small.\n  Make room.\n", "not enough: etcdplay resume\n  no quorum\n"} {
		if !strings.Contains(got, part) {
			t.Errorf("%q is missing in\n%s", part, got)
		}
	}
	if strings.Contains(got, "Nothing was found") {
		t.Errorf("findings are denied:\n%s", got)
	}
}
