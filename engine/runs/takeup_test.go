package runs

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// Accepting a changed playbook is for what is still to come: what was done has to
// be in it as it was, in called playbooks too.
func TestAcceptedChangesAreForWhatIsToCome(t *testing.T) {
	inner := func(b *bench, tasks ...*engine.Task) *engine.Task {
		call := b.call("join", "x")
		call.Call.Bind = func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
			q := b.program(&engine.Phase{Tasks: tasks})
			q.Outputs = []*engine.Output{{Name: "token", Value: str("t")}}
			return q, nil
		}
		return call
	}
	for _, tc := range []struct {
		name string
		then func(b *bench) []*engine.Task
		err  string // "" if the run goes on
	}{
		{"the same", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("a", "a"), b.add("b", "b"), inner(b, b.add("c", "c"), b.add("d", "d"))}
		}, ""},
		{"a task to come", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("a", "a"), b.add("b", "b"), inner(b, b.add("c", "c"), b.add("d2", "d"))}
		}, ""},
		{"swapped", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("b", "b"), b.add("a", "a"), inner(b, b.add("c", "c"), b.add("d", "d"))}
		}, "task.b was run after task.a, and in the changed playbook it comes before it"},
		{"other arguments", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("a", "z &"), b.add("b", "b"), inner(b, b.add("c", "c"), b.add("d", "d"))}
		}, `the task was run with key = "a", which would now be "z &"`},
		{"gone from the called one", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("a", "a"), b.add("b", "b"), inner(b, b.add("d", "d"))}
		}, `task.join["x"]/task.c was started, and the playbook no longer has it`},
		{"new before in the called one", func(b *bench) []*engine.Task {
			return []*engine.Task{b.add("a", "a"), b.add("b", "b"), inner(b, b.add("n", "n"), b.add("c", "c"), b.add("d", "d"))}
		}, `task.join["x"]/task.n is new, and comes before a task that was already started`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			fail := "d"
			b.failing(&fail)
			build := func(tasks ...*engine.Task) *engine.Program {
				return b.program(&engine.Phase{Tasks: tasks, Rescue: []*engine.Task{b.add("undo", "undone")}})
			}
			first := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("a", "a"), b.add("b", "b"), inner(b, b.add("c", "c"), b.add("d", "d"))}})
			wantCode(t, Run(context.Background(), first, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
			fail = ""
			changed := build(tc.then(b)...)
			changed.Digest = "d2"
			o := Resume(context.Background(), changed, b.env, b.record(), ResumeOptions{StateDir: b.state, AcceptChanges: true})
			if tc.err == "" {
				wantCode(t, o, ExitOK)
				want(t, "effects", b.effects("a", "b", "c", "d", "undone"), "a=1 b=1 c=1 d=1 undone=0")
				return
			}
			wantCode(t, o, ExitRefused)
			if !strings.Contains(o.Err.Error(), tc.err) {
				t.Errorf("got %q, want %q in it", o.Err, tc.err)
			}
			want(t, "effects", b.effects("a", "b", "c", "d", "n", "z", "undone"), "a=1 b=1 c=1 d=0 n=0 z=0 undone=0")
		})
	}
}
