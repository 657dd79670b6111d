package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// resumeStopped resumes p for an operator who presses Ctrl-C at once.
func (b *bench) resumeStopped(p *engine.Program) Outcome {
	stop := make(chan struct{})
	close(stop)
	return Resume(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state, Stop: stop})
}

// undoIfDone returns a rescue that adds the key "undone" if the task has succeeded.
func (b *bench) undoIfDone(name string) []*engine.Task {
	undo := b.add("undo", "undone")
	undo.When = expr{f: func(s *engine.Scope) cty.Value { return s.Tasks[name].GetAttr("status").Equals(cty.StringVal("ok")) }}
	return []*engine.Task{undo}
}

// eachHost returns the task "each", which adds the keys a, b and c in turn.
func (b *bench) eachHost() *engine.Task {
	each := b.onAllHosts(func(*addSpec) {}).Phases[0].Tasks[0]
	each.Parallel = nil
	return each
}

func TestAbortPassesLoopsWithoutRounds(t *testing.T) {
	b := newBench(t)
	list := cty.ListValEmpty(cty.String)
	empty := func(name string) *engine.Task {
		loop := b.add(name, name)
		loop.ForEach = expr{f: func(*engine.Scope) cty.Value { return list }}
		return loop
	}
	p := b.program(
		&engine.Phase{Tasks: []*engine.Task{empty("before")}},
		&engine.Phase{Tasks: []*engine.Task{empty("within"), b.add("one", "one")}, Rescue: b.undoIfDone("one")},
	)
	b.cutOff(t, p, "one")
	list = cty.ListVal([]cty.Value{cty.StringVal("new")})
	plan, err := PlanAbort(t.Context(), p, b.env, b.record(), false)
	if err != nil {
		t.Fatal(err)
	}
	entryAt(t, plan, "task.undo")
	wantCode(t, b.abort(p), ExitOK)
	want(t, "effects", b.effects("before", "within", "one", "undone"), "before=0 within=0 one=1 undone=1")
}

func TestStoppedResumeLeavesOpenTask(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}, Rescue: b.undoIfDone("one")})
	b.cutOff(t, p, "one")
	wantCode(t, b.resumeStopped(p), ExitInterrupted)
	want(t, "effects of the resume", b.effects("undone"), "undone=0")
	wantCode(t, b.abort(p), ExitOK)
	want(t, "effects of the abort", b.effects("undone"), "undone=1")
}

func TestStoppedResumeKeepsFinishedPhase(t *testing.T) {
	b := newBench(t)
	p := b.program(
		&engine.Phase{Tasks: []*engine.Task{b.eachHost()}, Rescue: []*engine.Task{b.add("undo", "undone")}},
		&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}},
	)
	b.cutOff(t, p, "one")
	wantCode(t, b.resumeStopped(p), ExitInterrupted)
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("a", "one", "undone"), "a=1 one=1 undone=0")
}

// The first process ends between two tasks, and the second stops before it has replayed the last finished task.
func TestRescueKnowsTasksOfEarlierProcess(t *testing.T) {
	b := newBench(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	last := b.typed(func(s *addSpec) {
		observeWith(s, func(engine.Look, string) error {
			cancel()
			return ctx.Err()
		})
	})
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.eachHost(), b.add("done", "done"), last}, Rescue: b.undoIfDone("done")})
	wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	want(t, "effects of the run", b.effects("done", "undone"), "done=1 undone=0")
	wantCode(t, b.resumeStopped(p), ExitInterrupted)
	want(t, "effects of the resume", b.effects("done", "undone"), "done=1 undone=1")
}

// The first process finishes the rounds b and c. The second fails at a, and so does not begin the other rounds.
func TestRescueKnowsRoundsOfEarlierProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		p := b.onAllHosts(func(s *addSpec) {
			observeWith(s, func(l engine.Look, key string) error {
				if key != "a" || l.Began.IsZero() || ctx.Err() != nil {
					return nil
				}
				time.Sleep(time.Second)
				cancel()
				return ctx.Err()
			})
		})
		width := int64(3)
		p.Phases[0].Tasks[0].Parallel = expr{f: func(*engine.Scope) cty.Value { return cty.NumberIntVal(width) }}
		undo := b.add("undo", "undone")
		undo.When = expr{f: func(s *engine.Scope) cty.Value {
			return s.Tasks["each"].Index(cty.StringVal("c")).GetAttr("status").Equals(cty.StringVal("ok"))
		}}
		p.Phases[0].Rescue = []*engine.Task{undo}

		wantCode(t, Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
		want(t, "effects of the run", b.effects("a", "c", "undone"), "a=0 c=1 undone=0")
		width = 1
		b.failStep("a")
		wantCode(t, b.resume(p), ExitFailed)
		want(t, "effects of the resume", b.effects("a", "c", "undone"), "a=0 c=1 undone=1")
	})
}

func TestAbortPlanKnowsOpenLoop(t *testing.T) {
	b := newBench(t)
	undo := b.add("undo", "undone")
	undo.When = expr{f: func(s *engine.Scope) cty.Value { return s.Tasks["each"].Length().Equals(cty.Zero) }}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.eachHost()}, Rescue: []*engine.Task{undo}})
	b.cutOff(t, p, "b")
	plan, err := PlanAbort(t.Context(), p, b.env, b.record(), false)
	if err != nil {
		t.Fatal(err)
	}
	if !entryAt(t, plan, "task.undo").Skipped {
		t.Errorf("the plan has a cleanup that the abort skips:\n%s", dump(plan))
	}
}

// The rescue fails in each process, and each new attempt fails before the task that the rescue undoes.
func TestRescueStaysDueAfterAttemptsWithoutChange(t *testing.T) {
	b := newBench(t)
	isResumed := false
	first := b.typed(func(s *addSpec) {
		observeWith(s, func(engine.Look, string) error { return errors.New("it cannot be read") })
	})
	first.Name = "first"
	first.When = expr{f: func(*engine.Scope) cty.Value { return cty.BoolVal(isResumed) }}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{first, b.add("one", "one"), b.add("two", "two")}, Rescue: b.undoIfDone("one")})
	b.failStep("two", "undone")
	wantCode(t, b.run(p), ExitFailed)
	isResumed = true
	wantCode(t, b.resume(p), ExitFailed)
	wantCode(t, b.resume(p), ExitFailed)
	b.failStep()
	wantCode(t, b.abort(p), ExitOK)
	want(t, "effects", b.effects("one", "undone"), "one=1 undone=1")
}

// A loop has changed one host, and the resumed phase fails before that loop. Each rescue has to see the loop's rounds,
// including one that an abort finishes.
func TestRescueKnowsLoopsOfEarlierAttempts(t *testing.T) {
	for failing, wanted := range map[string]string{"b": "[3 3 3]", "a": "[3 0 0]"} {
		b := newBench(t)
		isResumed := false
		first, undo := b.add("first", "first"), b.add("undo", "undone")
		first.When = expr{f: func(*engine.Scope) cty.Value { return cty.BoolVal(isResumed) }}
		var seen []int
		undo.When = expr{f: func(s *engine.Scope) cty.Value {
			if s.Error.IsKnown() { // not in a plan
				seen = append(seen, s.Tasks["each"].LengthInt())
			}
			return cty.BoolVal(isResumed)
		}}
		p := b.program(&engine.Phase{Tasks: []*engine.Task{first, b.eachHost()}, Rescue: []*engine.Task{undo}})

		b.failStep(failing)
		wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
		isResumed = true
		b.failStep("first", "undone")
		wantCode(t, b.resume(p), ExitFailed)
		b.failStep()
		wantCode(t, b.abort(p), ExitOK)
		want(t, "rounds that the rescues saw after a failure on "+failing, fmt.Sprint(seen), wanted)
	}
}

// A command may fail halfway, so its attempt needs the always tasks although an earlier rescue is unfinished.
func TestAttemptThatTriedAChangeIsCleanedUp(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{
		Tasks:  []*engine.Task{b.add("one", "one")},
		Rescue: []*engine.Task{b.add("undo", "undone")},
		Always: []*engine.Task{b.add("last", "last")},
	})
	b.failStep("one", "undone")
	wantCode(t, b.run(p), ExitFailed)
	b.events = nil
	wantCode(t, b.resume(p), ExitFailed)
	if ends := b.ends(); strings.Count(ends, "last ok") != 2 {
		t.Errorf("want the always task for both attempts, got %s", ends)
	}
}

// callOf returns a task that calls a playbook with this one phase.
func (b *bench) callOf(ph *engine.Phase, args map[string]engine.Expr) *engine.Task {
	args["source"] = str("inner.hcl")
	call := task(callType, "call", args)
	call.Call = &engine.Call{Source: "inner.hcl", Bind: func(cty.Value, *engine.Scope) (*engine.Program, engine.Diagnostics) {
		return b.program(ph), nil
	}}
	return call
}

// The caller's cleanup would make the call count as not run, and the cleanup within the call would be lost.
func TestCallerPostponesItsCleanupToo(t *testing.T) {
	b := newBench(t)
	isBroken := false
	each := b.eachHost()
	each.Parallel = brokenIf{lit(cty.NumberIntVal(1)), &isBroken}
	inner := &engine.Phase{Tasks: []*engine.Task{each, b.add("one", "one")}, Rescue: b.undoIfDone("one")}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.callOf(inner, map[string]engine.Expr{})}, Always: []*engine.Task{b.add("last", "last")}})
	b.cutOff(t, p, "one")
	isBroken = true
	if b.resume(p).Err == nil {
		t.Fatal("the resume has succeeded")
	}
	want(t, "effects of the resume", b.effects("undone", "last"), "undone=0 last=0")
	isBroken = false
	wantCode(t, b.abort(p), ExitOK)
	want(t, "effects of the abort", b.effects("undone", "last"), "undone=1 last=1")
}

// brokenIf is an expression that cannot be evaluated while isBroken is set.
type brokenIf struct {
	engine.Expr
	isBroken *bool
}

func (e brokenIf) Eval(s *engine.Scope) (cty.Value, engine.Diagnostics) {
	if *e.isBroken {
		return cty.DynamicVal, engine.Diagnostics{{Severity: engine.Error, Summary: "Broken"}}
	}
	return e.Expr.Eval(s)
}

func TestRepeatedWayBackForgetsItsTasks(t *testing.T) {
	b := newBench(t)
	var seen []string
	undo := b.add("undo", "undone")
	undo.When = expr{f: func(s *engine.Scope) cty.Value {
		if s.Error.IsKnown() { // not in a plan
			seen = append(seen, s.Tasks["two"].GetAttr("status").AsString())
		}
		return cty.True
	}}
	first := b.eachHost()
	isBroken := false
	first.Parallel = brokenIf{lit(cty.NumberIntVal(1)), &isBroken}
	inner := &engine.Phase{Tasks: []*engine.Task{first, b.add("two", "two"), b.add("three", "three")}, Rescue: []*engine.Task{undo}}
	back := b.callOf(inner, map[string]engine.Expr{"way_back": str("go back")})
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}, Rescue: []*engine.Task{back}})
	b.failStep("one", "three")
	wantCode(t, b.run(p), ExitFailed)
	isBroken = true
	b.abort(p)
	want(t, "what the rescues saw", strings.Join(seen, " "), "ok skipped")
}
