package check

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

func firstRemedy(f fixture) Remedy {
	_, r, _ := judge(f.Facts).ChooseRemedy(func(Remedy) bool { return false })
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

func TestDatabaseAheadOfLog(t *testing.T) {
	trail := func(all ...*memberdata.Observation) {
		for _, d := range all {
			d.Index, d.Commit, d.LogTrails, d.LogReadable, d.Problem = 90, 90, true, false, "the log is cut"
		}
	}
	for name, c := range map[string]struct {
		change func(f *fixture)
		want   string
	}{
		"the others serve":      {func(f *fixture) { trail(f.fail(1)) }, "start-member hosts=b"},
		"its pages are damaged": {func(f *fixture) { d := f.fail(1); trail(d); d.Whole = false }, "replace-member failed=b"},
		"it had acknowledged more": {func(f *fixture) {
			trail(f.fail(1))
			f.Hosts[1].Failure = "tocommit(100) is out of range [lastIndex(90)]"
		}, "replace-member failed=b"},
		"one has the entries":        {func(f *fixture) { d := f.cutPower(); trail(d[0]); damage(d[2]) }, "start-member hosts=a,b"},
		"a quorum lacks them":        {func(f *fixture) { trail(f.cutPower()[:2]...) }, "start-member hosts=a,c"},
		"all lack them":              {func(f *fixture) { trail(f.cutPower()...) }, "recover-quorum-v3"},
		"only damaged data has them": {func(f *fixture) { d := f.cutPower(); trail(d[:2]...); damage(d[2]) }, "recover-quorum-v3"},
	} {
		f := withData(3)
		c.change(&f)
		r := firstRemedy(f)
		if got := strings.Join(append([]string{r.Playbook}, r.Vars...), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
