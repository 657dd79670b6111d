package render

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

var update = flag.Bool("update", false, "write the golden files anew")

// golden compares got with testdata/name.
func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got); d != "" {
		t.Errorf("%s (-want +got):\n%s", name, d)
	}
}

const (
	runID  = "20261122T095500Z-7f3a"
	dropin = "/etc/systemd/system/etcd-member.service.d/20-clct-etcd-member.conf"
)

func budgetOf(voters, healthy, learners int) *world.Budget {
	return &world.Budget{Known: true, Voters: voters, Healthy: healthy, Learners: learners, Quorum: world.Quorum(voters)}
}

func unit(content ...string) string {
	return "[Service]\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \\\n  " + strings.Join(content, " \\\n  ") + "\n"
}

// plan builds a plan from tasks in a short form, and numbers them.
func plan(entries ...runs.Entry) *runs.Plan {
	p := &runs.Plan{
		Program:  &engine.Program{Name: "replace-member", Version: "1.0.0", Cluster: engine.Cluster{Name: "demo"}},
		Identity: engine.Identity{ID: runID},
	}
	numbers := [4]int{}
	for _, e := range entries {
		if e.Kind == "" {
			e.Kind = runs.TaskEntry
		}
		if e.Kind != runs.PhaseEntry {
			numbers[e.Depth]++
			e.Number = numbers[e.Depth]
			e.Address = e.Name
		}
		if e.Place == "" {
			e.Place = engine.InPhase
		}
		if e.Kind == runs.CallEntry {
			numbers[e.Depth+1] = 0
		}
		p.Entries = append(p.Entries, e)
	}
	return p
}

func phase(name string) runs.Entry { return runs.Entry{Kind: runs.PhaseEntry, Name: name} }

func task(effect engine.Effect, name, typ, host, summary string) runs.Entry {
	return runs.Entry{Effect: effect, Name: "task." + name, Type: typ, Host: host, Summary: summary, Needed: true}
}

func assertion(name string) runs.Entry {
	return runs.Entry{Effect: engine.Control, Role: engine.Assert, Name: "task." + name, Type: "assert", Summary: "holds"}
}

func replacePlan() *runs.Plan {
	const host = "demo-etcd-2"
	old := task(engine.Destroy, "old", "etcd_member_remove", "", "demo-etcd-2 leaves; members 3 -> 2, quorum 2 -> 2")
	old.Before, old.After, old.Action = budgetOf(3, 2, 0), budgetOf(2, 2, 0), engine.Action{Do: "remove member", Whom: "demo-etcd-2"}
	add := task(engine.Change, "add", "etcd_member_add", "", "members 2, and a learner without a vote; quorum stays 2")
	add.Before, add.After, add.Action = budgetOf(2, 2, 0), budgetOf(3, 3, 0), engine.Action{Do: "add member", Whom: "demo-etcd-2"}
	config := task(engine.Change, "config", "systemd_dropin", host, "")
	config.Diff = &engine.Diff{
		Path: dropin, Action: "update, then daemon-reload", Exists: true,
		Before: unit(`--name="demo-etcd-2"`, `--initial-cluster="ddemo-etcd-1=http://10.240.0.1:2380"`, `--initial-cluster-state="new"`, `--initial-cluster-token="t"`),
		After:  unit(`--name="demo-etcd-2"`, `--initial-cluster="demo-etcd-1=http://10.240.0.1:2380"`, `--initial-cluster-state="existing"`, `--initial-cluster-token="t"`),
	}
	masked := task(engine.Change, "mask", "systemd_unit", host, "etcd-member.service: masked already")
	masked.Needed = false
	gone := task(engine.Destroy, "gone", "remove", host, `"/var/lib/etcd.old": there is nothing`)
	gone.Needed = false
	joined := task(engine.Read, "joined", "etcd_health", "", "3 of 3 healthy")
	joined.ByModel = true
	joined.Checks = []string{"postcondition is checked during the run"}
	skipped := task(engine.Change, "set_aside", "move", host, "")
	skipped.Skipped = true
	why := task(engine.Read, "why", "systemd_journal", host, "lines of etcd-member.service")
	why.Later, why.Perhaps, why.Place = true, true, engine.InRescue
	undo := task(engine.Destroy, "undo_add", "etcd_member_remove", "", "")
	undo.Perhaps, undo.Place, undo.Waits = true, engine.InRescue, []string{"task.add"}
	undo.Action = old.Action
	forget := task(engine.Change, "force_off", "systemd_dropin", host, "")
	forget.Place = engine.InAlways
	forget.Diff = &engine.Diff{Path: "/run/x.conf", Action: "remove, then daemon-reload", Before: "[Service]\n", Exists: true, Removed: true}

	p := plan(
		phase("survey"),
		task(engine.Read, "before", "etcd_members", "", "3 members: demo-etcd-1, demo-etcd-2, demo-etcd-3"),
		assertion("is_member"),
		runs.Entry{Effect: engine.Control, Role: engine.Confirm, Name: "task.sure", Type: "confirm", Summary: "Replace it?"},
		phase("remove"),
		old,
		task(engine.Change, `stop["demo-etcd-2"]`, "systemd_unit", host, "etcd-member.service: failed -> stopped"),
		phase("join"),
		masked, gone, add, config, skipped, joined, why, undo, forget,
	)
	p.Before = *budgetOf(3, 2, 0)
	p.Outputs = []runs.PlannedOutput{
		{Name: "old_member_id", Value: cty.StringVal("1609b5a3a078c227")},
		{Name: "new_member_id", Value: cty.UnknownVal(cty.String), Waits: []string{"task.add"}},
		{Name: "token", Value: cty.StringVal("x"), Sensitive: true},
	}
	p.Counts = runs.Counts{Reads: 3, Checks: 1, Changes: 4, Destructive: 2, Questions: 1}
	return p
}

func TestPlan(t *testing.T) {
	golden(t, "plan.txt", Paint{}.Plan(replacePlan(), "DRY RUN: nothing is changed", nil))
	golden(t, "plan-verbose.txt", Paint{Verbose: true}.Plan(replacePlan(), "DRY RUN: nothing is changed", nil))
}

func TestPlanOfCalledPlaybooks(t *testing.T) {
	call := runs.Entry{Kind: runs.CallEntry, Effect: engine.Control, Role: engine.Calls, Name: `task.join["demo-etcd-2"]`, Summary: "playbooks/scale.hcl"}
	inner := func(e runs.Entry) runs.Entry { e.Depth = 1; return e }
	why := task(engine.Read, "why", "systemd_journal", "node4", "lines of etcd-member.service")
	why.Later, why.Perhaps, why.Place = true, true, engine.InRescue
	restore := task(engine.Change, "restore", "etcd_snapshot_restore", "demo-etcd-1", `"/a" -> "/b"`)
	restore.Details = []engine.Detail{{Name: "name", Value: `"new-demo-etcd-1"`}, {Name: "initial_cluster", Value: `"a=b"`}}
	p := plan(
		phase("swap"), restore,
		phase("grow"), call,
		inner(phase("survey")), inner(assertion("all_healthy")),
		inner(phase("join")), inner(task(engine.Change, "start", "systemd_unit", "node4", "stopped -> started")), inner(why),
		func() runs.Entry { w := why; w.Name = "task.outer"; return w }(),
	)
	golden(t, "called.txt", Paint{}.Plan(p, runID, nil))
}

func TestPlanThatFails(t *testing.T) {
	p := plan(phase("survey"), assertion("is_member"))
	p.Failed = engine.Diagnostics{{Severity: engine.Error, Summary: "Assertion failed"}}
	got := Paint{}.Plan(p, "DRY RUN: nothing is changed", nil)
	if strings.Contains(got, "reads") || !strings.HasSuffix(got, "task.is_member               holds\n") {
		t.Errorf("got a count line or no last task:\n%s", got)
	}
}

func TestPaintColours(t *testing.T) {
	plain, painted := Paint{}.Plan(replacePlan(), "", nil), Paint{On: true}.Plan(replacePlan(), "", nil)
	if strings.Contains(plain, "\x1b") {
		t.Error("plain text has escape codes")
	}
	if !strings.Contains(painted, "\x1b[") {
		t.Error("painted text has no escape codes")
	}
}

func TestQuorum(t *testing.T) {
	for _, c := range []struct {
		before, after *world.Budget
		want          string
	}{
		{nil, nil, ""},
		{budgetOf(3, 2, 0), budgetOf(2, 2, 0), "serving 2 of 3 -> 2 of 2, tolerates 0"},
		{budgetOf(3, 3, 0), budgetOf(3, 3, 1), "serving 3 of 3, learners 0 -> 1, tolerates 1"},
		{budgetOf(3, 1, 0), nil, "serving 1 of 3, quorum 2, tolerates nothing (quorum lost)"},
		{&world.Budget{}, budgetOf(1, 1, 0), "serving unknown -> 1 of 1, tolerates unknown -> 0"},
	} {
		if got := Quorum(c.before, c.after); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestValue(t *testing.T) {
	for _, c := range []struct {
		v     cty.Value
		waits []string
		want  string
	}{
		{cty.StringVal("a"), []string{"task.add"}, `"a"`},
		{cty.ListVal([]cty.Value{cty.StringVal("a"), cty.UnknownVal(cty.String)}), []string{"task.add", "task.b"}, `["a", (known after task.add, task.b)]`},
		{cty.UnknownVal(cty.List(cty.String)), nil, "(known during the run)"},
	} {
		if got := Value(c.v, c.waits); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

func TestWay(t *testing.T) {
	for address, want := range map[string]string{
		"task.add":                      "",
		`task.join["b"]/task.add`:       `task.join["b"]/`,
		`task.x["a/b"]`:                 "",
		`task.x["a\"/b"]/task.y/task.z`: `task.x["a\"/b"]/task.y/`,
		`task.join["b"]/phase.survey`:   `task.join["b"]/`,
	} {
		if got := runs.CallPath(address); got != want {
			t.Errorf("%s: got %q, want %q", address, got, want)
		}
	}
	if got, want := indentOf(`task.x["a/b"]/task.y/task.z`), "        "; got != want {
		t.Errorf("indent: got %q, want %q", got, want)
	}
}

// TestLowestTolerance holds what the top of a plan says about the quorum while the run goes on.
func TestLowestTolerance(t *testing.T) {
	change := func(name string, before, after *world.Budget) runs.Entry {
		e := task(engine.Change, name, "etcd_member_add", "", "")
		e.Before, e.After = before, after
		return e
	}
	restart := task(engine.Change, "restart", "systemd_unit", "a", "")
	restart.During = budgetOf(3, 2, 0)
	ifWorthIt := restart
	ifWorthIt.Results = cty.ObjectVal(map[string]cty.Value{"changed": cty.UnknownVal(cty.Bool)})
	unknown := &world.Budget{Voters: 3}
	for _, c := range []struct {
		now     *world.Budget
		entries []runs.Entry
		want    string
	}{
		{budgetOf(3, 3, 0), []runs.Entry{change("file", nil, nil)}, "1 failure throughout"},
		{budgetOf(3, 2, 0), []runs.Entry{change("add", budgetOf(3, 2, 0), budgetOf(3, 3, 0))}, "no failure until 3 of 3 members serve, 1 failure at the end"},
		{budgetOf(3, 3, 0), []runs.Entry{restart}, "no failure while 2 of 3 members serve, 1 failure at the end"},
		{budgetOf(3, 3, 0), []runs.Entry{change("stop", budgetOf(3, 3, 0), budgetOf(3, 2, 0))}, "no failure at the end, when 2 of 3 members serve"},
		{budgetOf(3, 3, 0), []runs.Entry{
			change("stop", budgetOf(3, 3, 0), budgetOf(3, 2, 0)), change("start", budgetOf(3, 2, 0), budgetOf(3, 3, 0)),
		}, "no failure while 2 of 3 members serve, 1 failure at the end"},
		{budgetOf(3, 1, 0), []runs.Entry{change("start", budgetOf(3, 1, 0), budgetOf(3, 3, 0))}, "nothing (quorum lost) until 3 of 3 members serve, 1 failure at the end"},
		{
			budgetOf(3, 0, 0),
			[]runs.Entry{change("swap", budgetOf(3, 0, 0), budgetOf(1, 0, 0)), change("start", budgetOf(1, 0, 0), budgetOf(1, 1, 0))},
			"nothing (quorum lost) until 1 of 1 member serves, no failure at the end",
		},
		{unknown, []runs.Entry{change("start", unknown, budgetOf(3, 3, 0))}, "1 failure at the end; unknown until then, since the cluster does not answer"},
		{budgetOf(3, 3, 0), []runs.Entry{restart, restart}, "no failure while a member is down (2 times), else 1 failure"},
		{budgetOf(3, 3, 0), []runs.Entry{restart, ifWorthIt}, "no failure while a member is down (up to 2 times), else 1 failure"},
		{unknown, []runs.Entry{change("file", nil, nil)}, "unknown: the cluster does not answer"},
	} {
		p := plan(c.entries...)
		p.Before = *c.now
		if got := lowestTolerance(p); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestCommandInOutputCanBePasted(t *testing.T) {
	command := "`" + `etcdplay run restore-keys --var 'prefix="/a${b}" "/\xff"'` + "`"
	got := Output(runs.PlannedOutput{Name: "undo", Value: cty.StringVal(`"Undo": ` + command)})
	if want := `Output undo = "\"Undo\": ` + command + `"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
