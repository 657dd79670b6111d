package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// failAt makes the changes of these keys fail without an effect.
func (b *bench) failAt(keys ...string) {
	b.site.before = func(key string) error {
		if slices.Contains(keys, key) {
			return engine.Definite(errors.New("not now"))
		}
		return nil
	}
}

// cutOffAt runs p until the process ends at once, after the change of this key.
func (b *bench) cutOffAt(p *engine.Program, key string) {
	b.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	b.site.after = func(changed string) error {
		if changed == key {
			cancel()
		}
		return ctx.Err()
	}
	o := Run(ctx, p, b.env, nil, RunOptions{StateDir: b.state})
	if !errors.Is(o.Err, ErrInterrupted) {
		b.t.Fatalf("the run was not cut off: %v", o.Err)
	}
	b.site.after = nil
}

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
	empty := func(name string) *engine.Task {
		loop := b.add(name, name)
		loop.ForEach = lit(cty.ListValEmpty(cty.String))
		return loop
	}
	p := b.program(
		&engine.Phase{Tasks: []*engine.Task{empty("before")}},
		&engine.Phase{Tasks: []*engine.Task{empty("within"), b.add("one", "one")}, Rescue: b.undoIfDone("one")},
	)
	b.cutOffAt(p, "one")
	wantCode(t, b.abort(p), ExitOK)
	want(t, "effects", b.effects("one", "undone"), "one=1 undone=1")
}

func TestStoppedResumeLeavesOpenTask(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}, Rescue: b.undoIfDone("one")})
	b.cutOffAt(p, "one")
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
	b.cutOffAt(p, "one")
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

func TestAbortPlanKnowsOpenLoop(t *testing.T) {
	b := newBench(t)
	undo := b.add("undo", "undone")
	undo.When = expr{f: func(s *engine.Scope) cty.Value { return s.Tasks["each"].Length().Equals(cty.Zero) }}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.eachHost()}, Rescue: []*engine.Task{undo}})
	b.cutOffAt(p, "b")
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
	first := b.add("first", "first")
	first.When = expr{f: func(*engine.Scope) cty.Value { return cty.BoolVal(isResumed) }}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{first, b.add("one", "one"), b.add("two", "two")}, Rescue: b.undoIfDone("one")})
	b.failAt("first", "two", "undone")
	wantCode(t, b.run(p), ExitFailed)
	isResumed = true
	wantCode(t, b.resume(p), ExitFailed)
	wantCode(t, b.resume(p), ExitFailed)
	b.failAt()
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

		b.failAt(failing)
		wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitFailed)
		isResumed = true
		b.failAt("first", "undone")
		wantCode(t, b.resume(p), ExitFailed)
		b.failAt()
		wantCode(t, b.abort(p), ExitOK)
		want(t, "rounds that the rescues saw after a failure on "+failing, fmt.Sprint(seen), wanted)
	}
}
