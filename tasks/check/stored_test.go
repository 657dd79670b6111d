package check

import (
	"strings"
	"testing"
)

func firstRemedy(f Facts) Remedy {
	_, r, _ := Judge(f).ChooseRemedy(func(Remedy) bool { return false })
	return r
}

func TestSurvivorIsThatOfThePlaybook(t *testing.T) {
	f := withData(3)
	for i, d := range f.cutPower() {
		d.Problem, d.LogReadable, d.KeysHash = "cannot read the log", false, []string{"odd", "same", "same"}[i]
	}
	if got := firstRemedy(f).Cost; !strings.Contains(got, "database on b,") {
		t.Errorf("got %q, want the database on b", got)
	}
}

func TestPromotionInAnyDataCounts(t *testing.T) {
	f := withData(3)
	d := f.cutPower()[0]
	d.Problem, d.LogReadable = "the log is cut", false
	d.Outline.Members[1].Learner, d.Outline.Members[2].Learner = true, true
	if got := firstRemedy(f).Command; !strings.Contains(got, "hosts=b,c") {
		t.Errorf("got %q, want a start of b and c", got)
	}
}
