package runs

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestAskBefore(t *testing.T) {
	const all = "task.first copy=0, task.sure copy=0"
	fixed := func(*bench) engine.Expr { return str("Lose 7?") }
	for name, c := range map[string]struct {
		message func(*bench) engine.Expr
		before  engine.Expr
		want    string // each question, with the effects until then
	}{
		"known early":  {fixed, str("copy"), all},
		"without name": {fixed, lit(cty.NullVal(cty.String)), "task.first copy=1, task.sure copy=1"},
		"the loss has grown at the resume": {func(b *bench) engine.Expr {
			return expr{f: func(*engine.Scope) cty.Value { return cty.StringVal(b.effects("write")) }}
		}, str("copy"), all + ", task.sure copy=0"},
		"it needs a later result": {func(*bench) engine.Expr { return result("copy", "status") }, str("copy"), "task.first copy=0, task.sure copy=1"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			var asked []string
			b.env.Ask = func(_ context.Context, q Question) (string, bool, error) {
				asked = append(asked, q.Address+" "+b.effects("copy"))
				return "yes", true, nil
			}
			skipped := task(confirmType, "skipped", map[string]engine.Expr{"message": str("Never?")})
			skipped.When = lit(cty.False)
			p := b.program(&engine.Phase{Tasks: []*engine.Task{
				b.add("copy", "copy"),
				task(confirmType, "first", map[string]engine.Expr{"message": str("This backup?")}),
				skipped,
				task(confirmType, "sure", map[string]engine.Expr{"message": c.message(b), "ask_before": c.before}),
			}})
			fail := "copy"
			b.failing(&fail)
			wantCode(t, b.run(p), ExitFailed)
			fail = ""
			b.site.add("write", "late")
			wantCode(t, b.resume(p), ExitOK)
			want(t, "questions", strings.Join(asked, ", "), c.want)
		})
	}
}

func TestEarlyNoStopsBeforeTheTask(t *testing.T) {
	b := newBench(t)
	isSure := false
	b.env.Ask = func(context.Context, Question) (string, bool, error) { return "", isSure, nil }
	confirm := func(before string) *engine.Task {
		return task(confirmType, "sure", map[string]engine.Expr{"message": str("Sure?"), "ask_before": str(before)})
	}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("copy", "copy"), confirm("task.copy")}})
	if plan, err := MakePlan(t.Context(), p, b.env); err != nil || !strings.Contains(fmt.Sprint(plan.Failed), "No earlier task") {
		t.Errorf("a wrong name: got %+v, %v", plan, err)
	}
	p = b.program(&engine.Phase{Name: "prepare", Tasks: []*engine.Task{b.add("copy", "copy")}}, &engine.Phase{Name: "agree", Tasks: []*engine.Task{confirm("copy")}})
	wantCode(t, b.run(p), ExitInterrupted)
	want(t, "after a no", b.effects("copy"), "copy=0")
	isSure = true
	wantCode(t, b.resume(p), ExitOK)
	want(t, "after a yes", b.effects("copy"), "copy=1")
}
