package planfile

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
)

func TestCommandsOfEarlierPlans(t *testing.T) {
	p := small()
	p.Entries[1].Type, p.Entries[1].Summary = "exec", "systemctl reboot"
	_, data := saved(t, p)
	f, err := Read(data)
	if err != nil {
		t.Fatal(err)
	}
	if s := f.Plan.Steps[1]; !s.Own || !s.Unjudged || s.Action.Do != "run `systemctl reboot` on" {
		t.Errorf("got %+v, want a command on a member's host", s)
	}
}

func TestResultChangedLeavesPlansOfExecAlone(t *testing.T) {
	p := small()
	p.Entries[1].Type = "exec"
	p.Entries[1].Results = cty.ObjectVal(map[string]cty.Value{"exit_code": cty.Zero})
	earlier, _ := saved(t, p)
	p.Entries[1].Results = cty.ObjectVal(map[string]cty.Value{"exit_code": cty.Zero, "changed": cty.True})
	if now, _ := saved(t, p); now.Hash != earlier.Hash {
		t.Errorf("the plans differ: %v", Compare(&earlier.Plan, &now.Plan))
	}
}
