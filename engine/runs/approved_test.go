package runs

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

func TestWhyUnapproved(t *testing.T) {
	change := func(address, sum string) Entry {
		return Entry{
			Kind: TaskEntry, Address: address, Effect: engine.Change, Place: engine.InPhase, Host: "a", Needed: true, Args: cty.EmptyObjectVal,
			Results: cty.ObjectVal(map[string]cty.Value{"sha256": cty.MapVal(map[string]cty.Value{"etcd": cty.StringVal(sum)})}),
		}
	}
	idle, elsewhere := change("task.idle", "1"), change("task.program", "1")
	idle.Needed, elsewhere.Host = false, "b"
	approved := &Plan{Entries: []Entry{
		change("task.program", "1"), change("task.open[*]", "1"), change(`task.each["a"]`, "1"), idle,
		{Kind: CallEntry, Address: "task.undo", Role: engine.Calls, Place: engine.InRescue, Perhaps: true},
	}}
	rescued := history.NewState()
	rescued.Attempts = []history.Attempt{{Done: &history.DoneLine{Place: engine.InRescue, Host: "a", Changed: true}}}
	for _, c := range []struct {
		now  Entry
		past *history.State
		want string
	}{
		{change("task.program", "1"), history.NewState(), ""},
		{change("task.program", "2"), rescued, "has the content with sha256"},
		{elsewhere, history.NewState(), "on a, and not on b"},
		{change(`task.open["z"]/task.stop`, "2"), history.NewState(), ""},
		{change(`task.each["z"]`, "1"), history.NewState(), "does not run this task"},
		{change("task.undo/task.start", "1"), history.NewState(), ""},
		{change("task.idle", "1"), history.NewState(), "nothing to change here"},
		{change("task.idle", "1"), rescued, ""},
	} {
		if got := planner.WhyUnapproved(approved, &c.now, c.past, new(runner).format); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.now.Address, got, c.want)
		}
	}
}

func TestRunKeepsToApprovedPlan(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}})
	approved, err := MakePlan(t.Context(), p, b.env)
	if err != nil {
		t.Fatal(err)
	}
	b.env.Approved, p.Phases[0].Tasks[1] = approved, b.add("two", "other")
	wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitRefused)
	want(t, "effects", b.effects("one", "other"), "one=1 other=0")
}

// TestRunKeepsToOutline: in a loop whose rounds the plan does not know, an approved run makes only the outlined
// changes. A plan without an outline leaves the loop open.
func TestRunKeepsToOutline(t *testing.T) {
	for name, c := range map[string]struct {
		task, key, host string // of the change that the run comes to
		isOldPlan       bool
		code            int
		effects         string
	}{
		"as outlined":    {"in", "one", "a", false, ExitOK, "one=1 other=0"},
		"other task":     {"new", "one", "a", false, ExitRefused, "one=0 other=0"},
		"other argument": {"in", "other", "a", false, ExitRefused, "one=0 other=0"},
		"other host":     {"in", "one", "b", false, ExitRefused, "one=0 other=0"},
		"old plan":       {"new", "other", "b", true, ExitOK, "one=0 other=1"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			inner := b.add("in", "one")
			inner.On = onHost("a")
			call := b.call("each", "k")
			call.Call.Outputs = nil
			call.Call.Bind = func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
				return b.program(&engine.Phase{Tasks: []*engine.Task{inner}}), nil
			}
			rounds := call.ForEach
			call.ForEach = lit(cty.UnknownVal(cty.List(cty.String)))
			p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("first", "first"), call}})
			approved, err := MakePlan(t.Context(), p, b.env)
			if err != nil {
				t.Fatal(err)
			}
			if c.isOldPlan {
				approved.Entries[len(approved.Entries)-1].Outline = nil
			}
			b.env.Approved, call.ForEach = approved, rounds
			inner = b.add(c.task, c.key)
			inner.On = onHost(c.host)
			wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), c.code)
			want(t, "effects", b.effects("one", "other"), c.effects)
		})
	}
}
