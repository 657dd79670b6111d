package check

import (
	"slices"
	"testing"
)

func TestEphemeralData(t *testing.T) {
	for name, change := range map[string]func(f *fixture){
		"it serves":         func(*fixture) {},
		"it does not serve": func(f *fixture) { f.fail(1); f.wait(1) },
	} {
		f := withData(3)
		change(&f)
		f.Hosts[1].Ephemeral = "its database is in no volume"
		got := judge(f.Facts).Faults()
		if !slices.ContainsFunc(got, func(f Finding) bool { return f.Code == "data-ephemeral" && f.Level == Critical && f.About == "b" }) {
			t.Errorf("%s: got %+v, want a critical finding", name, got)
		}
		if step := firstRemedy(f); step.Playbook != "" {
			t.Errorf("%s: repair would run %s", name, step.Command)
		}
	}
}
