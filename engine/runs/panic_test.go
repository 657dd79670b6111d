package runs

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// panicAt makes the n-th call of any function of a Spec panic. It returns the name of that function, once it has.
func panicAt(spec any, n int64) (panicked func() string) {
	var calls atomic.Int64
	var name atomic.Value
	name.Store("")
	for field, value := range reflect.ValueOf(spec).Elem().Fields() {
		if value.Kind() != reflect.Func || value.IsNil() {
			continue
		}
		original := reflect.ValueOf(value.Interface())
		value.Set(reflect.MakeFunc(field.Type, func(args []reflect.Value) []reflect.Value {
			results := original.Call(args)
			if calls.Add(1) == n {
				name.Store(field.Name)
				panic("boom")
			}
			return results
		}))
	}
	return func() string { return name.Load().(string) }
}

func addOptionalFunctions(s *engine.Spec[addArgs, addState, addResults]) {
	s.Check = func(addArgs) error { return nil }
	s.UsualOf = func(addArgs) engine.Usual { return engine.Usual{} }
	s.ReachOf = func(addArgs) engine.Reach { return engine.Reach{} }
	s.SensitiveOf = func(addArgs) []string { return nil }
	s.Watch = func(addArgs) engine.Watcher { return nil }
	s.Precheck = func(context.Context, engine.Look, addArgs, *world.World) error { return nil }
	s.Loses = func(context.Context, engine.Look, addArgs, *world.World) engine.Loss { return engine.Loss{} }
	s.Guard = func(string, addArgs, addState, *world.World) world.Verdict { return world.Verdict{Stops: true} }
}

func wantPanicReport(t *testing.T, function string, report any) {
	t.Helper()
	if text := fmt.Sprint(report); !strings.Contains(text, "panicked in task.own") || !strings.Contains(text, "boom") {
		t.Errorf("a panic in %s is reported as: %s", function, text)
	}
}

func TestPanicInEachCall(t *testing.T) {
	for _, width := range []int64{1, 2} {
		var seen []string
		for n := int64(1); ; n++ {
			b := newBench(t)
			var panicked func() string
			own := task(b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
				addOptionalFunctions(s)
				panicked = panicAt(s, n)
			}), "own", map[string]engine.Expr{
				"key": expr{f: func(s *engine.Scope) cty.Value { return s.Target.GetAttr("name") }}, "value": str("v"),
			})
			own.OnEach, own.Parallel = hosts("a", "b"), lit(cty.NumberIntVal(width))
			p := b.program(&engine.Phase{Tasks: []*engine.Task{own, b.add("last", "last")}})
			plan, err := MakePlan(t.Context(), p, b.env)
			if err != nil {
				t.Fatal(err)
			}
			if panicked() != "" {
				wantPanicReport(t, panicked(), plan.Failed)
				continue
			}
			o := Run(t.Context(), p, b.env, plan, RunOptions{StateDir: b.state})
			if panicked() == "" {
				wantCode(t, o, ExitOK)
				break
			}
			seen = append(seen, panicked())
			wantPanicReport(t, panicked(), o.Err)
			if panicked() == "Apply" {
				wantCode(t, o, ExitUnknown)
			}
			wantCode(t, b.resume(p), ExitOK)
			want(t, "effects after a panic in "+panicked(), b.effects("a", "b", "last"), "a=1 b=1 last=1")
		}
		if width > 1 {
			continue // parallel rounds make their calls in no fixed order, so the count may skip a function
		}
		for function := range strings.FieldsSeq("Check Observe Plan Loses Guard Apply Verify Advance") {
			if !slices.Contains(seen, function) {
				t.Errorf("%s has not panicked in a run", function)
			}
		}
	}
}

func TestPanicSkipsCleanupUntilSettled(t *testing.T) {
	b := newBench(t)
	b.site.after = func(string) error { panic("boom") }
	own := b.add("own", "a")
	p := b.program(&engine.Phase{Name: "work", Tasks: []*engine.Task{own}, Rescue: []*engine.Task{b.add("undo", "undone")}})
	wantCode(t, b.run(p), ExitUnknown)
	own.Type = b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) { panicAt(s, 1) })
	o := b.resume(p)
	wantCode(t, o, ExitUnknown)
	wantPanicReport(t, "Settle", o.Err)
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("a", "undone"), "a=1 undone=0")
}

// A plan calls Prepare, and the Observe of parallel rounds, in other goroutines.
func TestPanicBesideThePlan(t *testing.T) {
	b := newBench(t)
	own := task(engine.Define(engine.Spec[struct{}, int, struct{}]{
		Name: "reader", Doc: "Reads.", Effect: engine.Read, Where: engine.Either,
		Prepare: func(context.Context, engine.Look, struct{}) { panic("boom") },
		Observe: func(context.Context, engine.Look, struct{}) (int, error) { panic("boom") },
		Report:  func(struct{}, int) struct{} { return struct{}{} },
	}), "own", nil)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{own}})
	plan, err := MakePlan(t.Context(), p, b.env)
	if err != nil {
		t.Fatal(err)
	}
	wantPanicReport(t, "Prepare", []engine.Diagnostic(plan.Notes))
	own.OnEach, own.Parallel = hosts("a", "b"), lit(cty.NumberIntVal(2))
	if plan, err = MakePlan(t.Context(), p, b.env); err != nil {
		t.Fatal(err)
	}
	wantPanicReport(t, "Observe", plan.Failed)
	if place := plan.Failed[0].Notes[0]; !strings.Contains(place, "panic_test.go:") {
		t.Errorf("got the place %q, want this file", place)
	}
}

// In an unknown loop, only the outline calls Plan without a state, so the run can still succeed.
func TestPanicInOutline(t *testing.T) {
	b := newBench(t)
	own := task(b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) {
		plan := s.Plan
		s.Plan = func(p engine.Planning, a addArgs, state addState) (engine.Planned, addResults) {
			if !p.Observed {
				panic("boom")
			}
			return plan(p, a, state)
		}
	}), "own", map[string]engine.Expr{"key": str("one"), "value": str("v")})
	own.OnEach = lit(cty.DynamicVal)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{own}})
	plan, err := MakePlan(t.Context(), p, b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatalf("got %v and the plan %v, want only a warning", err, plan)
	}
	wantPanicReport(t, "Plan", []engine.Diagnostic(plan.Notes))
	if lowest := plan.Entries[len(plan.Entries)-1].Outline.Lowest; lowest == nil || lowest.Known {
		t.Errorf("got the budget %v, want an unknown one", lowest)
	}
	b.env.Approved, own.OnEach = plan, hosts("a")
	wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitOK)
	want(t, "effects", b.effects("one"), "one=1")
}
