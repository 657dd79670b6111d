package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// cutOff runs p until the process ends at once, after the change of this key.
func (b *bench) cutOff(t *testing.T, p *engine.Program, key string) {
	t.Helper()
	wantCode(t, Run(b.cancelAfter(key), p, b.env, nil, RunOptions{StateDir: b.state}), ExitInterrupted)
	b.site.after = nil
}

// cancelAfter returns a context that ends when a key was changed, before the answer arrives.
func (b *bench) cancelAfter(key string) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	b.site.after = func(changed string) error {
		if changed == key {
			cancel()
		}
		return ctx.Err()
	}
	return ctx
}

// TestResumeBelievesWhatItSees: what Settle says of an open task decides whether
// the run goes on, stops for a person, or cannot tell; nothing is undone on a guess.
func TestResumeBelievesWhatItSees(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(s *engine.Spec[addArgs, addState, addResults])
		code   int
		cause  string
		undone int
	}{
		{name: "somebody else's", code: ExitRefused, cause: "somebody else changed the same thing", change: func(s *engine.Spec[addArgs, addState, addResults]) {
			s.Settle = func(context.Context, engine.Look, addArgs, addState) (engine.Settlement, addResults, error) {
				return engine.Conflict, addResults{}, nil
			}
		}},
		{name: "nobody answers", code: ExitUnknown, cause: "could not be checked: host is gone", change: func(s *engine.Spec[addArgs, addState, addResults]) {
			s.Settle = func(context.Context, engine.Look, addArgs, addState) (engine.Settlement, addResults, error) {
				return "", addResults{}, errors.New("host is gone")
			}
		}},
		{name: "there, not proved", code: ExitFailed, undone: 1, cause: "the interrupted run made the change, but its result could not be verified: it is not so", change: func(s *engine.Spec[addArgs, addState, addResults]) {
			s.Verify = func(context.Context, engine.Look, addArgs, addResults) error { return errors.New("it is not so") }
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			build := func() *engine.Program {
				undo := task(b.site.addType(nil), "undo", map[string]engine.Expr{"key": str("undone"), "value": str("v")})
				return b.program(&engine.Phase{Tasks: []*engine.Task{b.typed(tc.change), b.add("two", "two")}, Rescue: []*engine.Task{undo}})
			}
			b.cutOff(t, build(), "one")
			o := b.resume(build())
			wantCode(t, o, tc.code)
			if !strings.Contains(o.Failure.Cause, tc.cause) {
				t.Errorf("cause: got %q, want %q in it", o.Failure.Cause, tc.cause)
			}
			want(t, "effects", b.effects("one", "two", "undone"), fmt.Sprintf("one=1 two=0 undone=%d", tc.undone))
		})
	}
}

// TestSettleHasTimeToRead: who settles by reading a file of some GiB has as long as
// the task for it, in the run itself and when it is resumed.
func TestSettleHasTimeToRead(t *testing.T) {
	for thorough, least := range map[bool]time.Duration{true: 19 * time.Minute, false: 0} {
		b := newBench(t)
		var had []time.Duration
		build := func() *engine.Program {
			return b.program(&engine.Phase{Tasks: []*engine.Task{b.typed(func(s *engine.Spec[addArgs, addState, addResults]) {
				s.Thorough, s.Timeout = thorough, 20*time.Minute
				settle := s.Settle
				s.Settle = func(ctx context.Context, l engine.Look, a addArgs, st addState) (engine.Settlement, addResults, error) {
					deadline, _ := ctx.Deadline()
					had = append(had, time.Until(deadline))
					if len(had) == 1 {
						return "", addResults{}, errors.New("cannot tell")
					}
					return settle(ctx, l, a, st)
				}
			})}})
		}
		b.site.after = func(string) error { return conn.ErrOutcomeUnknown }
		wantCode(t, b.run(build()), ExitUnknown)
		b.site.after = nil
		wantCode(t, b.resume(build()), ExitOK)
		if len(had) != 2 || min(had[0], had[1]) < least || !thorough && max(had[0], had[1]) > settlePatience {
			t.Errorf("thorough %v: it had %v", thorough, had)
		}
	}
}

// TestOpenTaskMustBeTheSame: what was begun is seen through as it was begun, or not
// touched, however much the operator accepts.
func TestOpenTaskMustBeTheSame(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(b *bench, p *engine.Program)
		says   string
	}{
		{"other arguments", func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks[0].Args.(testArgs).exprs["value"] = str("w")
		}, `the task was started with value = "v-one", and now it is "w"`},
		{"another type", func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks[0].Type = b.site.addType(func(s *engine.Spec[addArgs, addState, addResults]) { s.Name = "append" })
		}, `the task was started as a add on "a"`},
		{"another host", func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks[0].On = onHost("b")
		}, `the task was started as a add on "a"`},
		{"another task before it", func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks = append([]*engine.Task{b.add("new", "new")}, p.Phases[0].Tasks...)
		}, "task.new is new, and comes before a task that was already started"},
		{"no longer there", func(b *bench, p *engine.Program) {
			p.Phases[0].Tasks = []*engine.Task{b.add("new", "new")}
		}, "task.one was started, and the playbook no longer has it"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			build := func() *engine.Program {
				p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one")}})
				p.Phases[0].Tasks[0].On = onHost("a")
				return p
			}
			b.cutOff(t, build(), "one")
			p := build()
			p.Digest = "d2"
			tc.change(b, p)
			o := Resume(context.Background(), p, b.env, b.record(), ResumeOptions{StateDir: b.state, AcceptChanges: true})
			wantCode(t, o, ExitRefused)
			if !strings.Contains(o.Err.Error(), tc.says) {
				t.Errorf("got %q, want %q in it", o.Err, tc.says)
			}
			want(t, "effects", b.effects("one", "new"), "one=1 new=0")
			wantCode(t, b.resume(build()), ExitOK)
			want(t, "effects", b.effects("one"), "one=1")
		})
	}
}

// TestResumeIsKeptOff: a run is not taken up while another one works on the cluster.
func TestResumeIsKeptOff(t *testing.T) {
	b := newBench(t)
	p := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("one", "one"), b.add("two", "two")}})
	b.cutOff(t, p, "one")
	first := b.record()
	var resumed Outcome
	b.site.before = func(key string) error {
		if key == "other" {
			resumed = Resume(context.Background(), p, b.env, first, ResumeOptions{StateDir: b.state})
		}
		return nil
	}
	env := b.env
	env.Identity.ID = "20261122T095501Z-0002"
	q := b.program(&engine.Phase{Tasks: []*engine.Task{b.add("other", "other")}})
	wantCode(t, Run(context.Background(), q, env, nil, RunOptions{StateDir: b.state}), ExitOK)
	wantCode(t, resumed, ExitLocked)
	want(t, "effects", b.effects("one", "two", "other"), "one=1 two=0 other=1")
}

// TestLoopStaysTheSame: a loop that was begun is over the same things for ever, and
// no further round of it is begun once the operator has said stop.
func TestLoopStaysTheSame(t *testing.T) {
	b := newBench(t)
	keys := []cty.Value{cty.StringVal("a"), cty.StringVal("b")}
	key := expr{f: func(s *engine.Scope) cty.Value { return s.Each.GetAttr("value") }}
	one := task(b.site.addType(nil), "one", map[string]engine.Expr{"key": key, "value": str("v")})
	one.ForEach = expr{f: func(*engine.Scope) cty.Value { return cty.ListVal(keys) }}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{one}})
	stop := make(chan struct{})
	b.site.after = func(string) error {
		close(stop)
		return nil
	}
	wantCode(t, Run(context.Background(), p, b.env, nil, RunOptions{StateDir: b.state, Stop: stop}), ExitInterrupted)
	want(t, "effects", b.effects("a", "b"), "a=1 b=0")
	b.site.after = nil
	keys = append(keys, cty.StringVal("c"))
	o := b.resume(p)
	wantCode(t, o, ExitRefused)
	if !strings.Contains(o.Failure.Cause, `looped over ["a" "b"] and would now loop over ["a" "b" "c"]`) {
		t.Errorf("cause: got %q", o.Failure.Cause)
	}
	want(t, "effects", b.effects("a", "b", "c"), "a=1 b=0 c=0")
	keys = []cty.Value{keys[1], keys[0]} // the same things in another order
	wantCode(t, b.resume(p), ExitOK)
	want(t, "effects", b.effects("a", "b", "c"), "a=1 b=1 c=0")
}

// TestExitCodes holds what each kind of error ends the program with, also where
// one is wrapped in another.
func TestExitCodes(t *testing.T) {
	refusal := (world.Verdict{Checks: []world.Check{{ID: "Q1"}}}).Err()
	for _, tc := range []struct {
		err  error
		code int
	}{
		{nil, 0},
		{errors.New("any"), 1},
		{ErrInput, 2},
		{refusal, 3},
		{ErrDrift, 3},
		{errConflict, 3},
		{ErrState, 4},
		{fmt.Errorf("%w: %w", ErrUnknownEffect, ErrState), 4},
		{ErrUnknownEffect, 5},
		{fmt.Errorf("%w: %w", ErrUnknownEffect, conn.ErrUnreachable), 5},
		{&LockedError{}, 6},
		{conn.ErrFenced, 6},
		{conn.ErrUnreachable, 7},
		{conn.ErrRefused, 7},
		{ErrInterrupted, 130},
		{fmt.Errorf("%w: %w", ErrInterrupted, conn.ErrUnreachable), 130},
	} {
		if got := ExitCode(tc.err); got != tc.code {
			t.Errorf("%v: got %d, want %d", tc.err, got, tc.code)
		}
	}
}
