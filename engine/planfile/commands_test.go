package planfile

import "testing"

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
