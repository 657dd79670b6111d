package render

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestShortPlan(t *testing.T) {
	short := Paint{Brief: true, Width: 120}
	golden(t, "plan-short.txt", short.ShortPlan(replacePlan(), "", nil)+"\n"+short.ShortPlan(planOnHosts(func(*runs.Entry) {}), "", nil))
}

func TestShortPlanHidesOnlyWhatIsHarmless(t *testing.T) {
	newFile := func(overrides bool) func(*runs.Entry) {
		return func(e *runs.Entry) { e.Diff = &engine.Diff{Path: "/new", After: "content\n", Overrides: overrides} }
	}
	prepare := func(e *runs.Entry) { e.Diff, e.Summary, e.Also, e.IsPreparation = nil, "prepared", "prepare", true }
	for name, c := range map[string]struct {
		edit          func(*runs.Entry)
		shown, hidden string
	}{
		"a new file":       {newFile(false), "/new", "content"},
		"an override":      {newFile(true), "+ content", "all 3 members"},
		"another line":     {func(e *runs.Entry) { e.Diff.After += "FORCE=true\n" }, "+ FORCE=true", "all 3 members"},
		"a removed file":   {func(e *runs.Entry) { e.Diff.After, e.Diff.Removed = "", true }, "on n2: update /etc/default/etcd\n      - STATE=new\n", "all 3 members"},
		"a preparation":    {prepare, "on n1, n3", "prepared"},
		"a site's own one": {func(e *runs.Entry) { prepare(e); e.Own = true }, "on n2: prepared", "all 3 members"},
		"one that warns": {
			func(e *runs.Entry) { prepare(e); e.Details = []engine.Detail{{Name: "warning", Value: "no space"}} },
			"warning = no space", "all 3 members",
		},
	} {
		got := Paint{Brief: true, Width: 120}.ShortPlan(planOnHosts(c.edit), "", nil)
		if !strings.Contains(got, c.shown) || strings.Contains(got, c.hidden) {
			t.Errorf("%s: want %q without %q in:\n%s", name, c.shown, c.hidden, got)
		}
	}
}

func TestShortPlanKeepsTheOrderOfEachRound(t *testing.T) {
	plan := planOnHosts(func(*runs.Entry) {})
	plan.Entries = nil
	for _, step := range [][2]string{{"n1", "stop"}, {"n1", "start"}, {"n2", "hand_over"}, {"n2", "stop"}, {"n2", "start"}} {
		host, task := step[0], "task."+step[1]
		plan.Entries = append(plan.Entries, runs.Entry{
			Kind: runs.TaskEntry, Address: `task.each["` + host + `"]/` + task, Name: task, Host: host, Effect: engine.Change, Needed: true, Summary: "go",
		})
	}
	const want = `
  For n1, then n2:
    ~ task.hand_over on n2: go
    ~ task.stop on each: go
    ~ task.start on each: go
`
	if got := (Paint{Brief: true, Width: 120}).ShortPlan(plan, "", nil); !strings.Contains(got, want) {
		t.Errorf("want%sin:\n%s", want, got)
	}
}

func TestSummaryNamesTheHostsOfEachChange(t *testing.T) {
	var o otherChanges
	for _, e := range []runs.Entry{{Also: "mask etcd", Host: "n1"}, {Also: "create files", Host: "n2"}, {Also: "unmask etcd", Host: "n3", IsPreparation: true}} {
		o.add(&e)
	}
	if got, want := strings.Join(o.locate(), "; "), "mask etcd on n1; create files on n2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
