package runs

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// TestPrepareOverlapsEarlierReads has a first task that cannot end before a later one has begun to prepare. That
// preparation lasts until the plan ends it.
func TestPrepareOverlapsEarlierReads(t *testing.T) {
	b := newBench(t)
	begun := make(chan struct{}, 10)
	ended := make(chan string, 10)
	report := func(countArgs, int) countResults { return countResults{} }
	waiting := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "waiting", Doc: "Waits for a preparation.", Effect: engine.Read, Where: engine.Controller, Report: report,
		Observe: func(ctx context.Context, _ engine.Look, _ countArgs) (int, error) {
			select {
			case <-begun:
				return 0, nil
			case <-ctx.Done():
				return 0, ctx.Err()
			}
		},
	})
	preparing := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "preparing", Doc: "Prepares its read.", Effect: engine.Read, Where: engine.Either, Report: report,
		Observe: func(context.Context, engine.Look, countArgs) (int, error) { return 0, nil },
		Prepare: func(ctx context.Context, _ engine.Look, a countArgs) {
			begun <- struct{}{}
			<-ctx.Done()
			ended <- a.Key
		},
	})
	newTask := func(typ *engine.Type, name string, when engine.Expr) *engine.Task {
		made := task(typ, name, map[string]engine.Expr{"key": str(name)})
		made.When = when
		made.Timeout = str("30s")
		return made
	}
	afterFirst := expr{f: func(*engine.Scope) cty.Value { return cty.True }, tasks: []string{"first"}}
	local := newTask(preparing, "local", nil)
	local.On = str("localhost")
	program := b.program(&engine.Phase{Tasks: []*engine.Task{
		newTask(waiting, "first", nil),
		newTask(preparing, "certain", nil),
		newTask(preparing, "skipped", lit(cty.False)),
		newTask(preparing, "undecided", afterFirst),
		local,
	}})

	plan, err := MakePlan(t.Context(), program, b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	close(ended)
	var prepared []string
	for name := range ended {
		prepared = append(prepared, name)
	}
	slices.Sort(prepared)
	want(t, "prepared", strings.Join(prepared, " "), "certain local")
}
