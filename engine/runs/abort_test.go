package runs

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

func TestAbortNamesSkippedCleanup(t *testing.T) {
	b := newBench(t)
	blind := b.typed(func(s *engine.Spec[addArgs, addState, addResults]) { s.Settle = nil })
	off := b.add("off", "off")
	off.When = lit(cty.False)
	p := b.program(&engine.Phase{Name: "patch", Tasks: []*engine.Task{blind}, Always: []*engine.Task{off, b.add("undrain", "undrain")}})
	b.cutOff(t, p, "one")
	o := b.abort(p)
	wantCode(t, o, ExitCode(ErrUnknownEffect))
	if !strings.Contains(o.Failure.Cause, "skipped: task.undrain") || o.Failure.GoOn != "" || b.record().State != RunAborted {
		t.Errorf("got %+v and the state %s, want a closed run that names task.undrain", o.Failure, b.record().State)
	}
	if !errors.Is(o.Err, ErrCleanupSkipped) {
		t.Errorf("got %v, which does not tell callers that the run is closed", o.Err)
	}
	want(t, "effects", b.effects("undrain"), "undrain=0")
}

// The rescue of a restore starts the old members only if no data was swapped. Nobody may be told to do that after a swap.
func TestAbortOmitsCleanupThatIsRuledOut(t *testing.T) {
	b := newBench(t)
	blind := b.typed(func(s *engine.Spec[addArgs, addState, addResults]) { s.Settle = nil })
	swap, release, unclear := b.add("swap", "swap"), b.add("release", "release"), b.add("unclear", "unclear")
	swap.ForEach = lit(cty.ListVal([]cty.Value{cty.StringVal("a")}))
	release.When = expr{tasks: []string{"swap"}, f: func(s *engine.Scope) cty.Value { return cty.BoolVal(s.Tasks["swap"].LengthInt() == 0) }}
	unclear.When = expr{tasks: []string{blind.Name}, f: func(s *engine.Scope) cty.Value {
		return s.Tasks[blind.Name].GetAttr("token").Equals(cty.StringVal("token of one"))
	}}
	p := b.program(&engine.Phase{Name: "replace", Tasks: []*engine.Task{swap, blind}, Rescue: []*engine.Task{release, unclear}})
	b.cutOff(t, p, "one")
	if o := b.abort(p); o.Failure == nil || !strings.Contains(o.Failure.Cause, "skipped: task.unclear.") {
		t.Errorf("got %+v, want only task.unclear to be named", o.Failure)
	}
}

// The swap has changed a host and failed. The resumed phase is cut off before it reaches the swap again.
func TestAbortOmitsCleanupThatAnEarlierAttemptRulesOut(t *testing.T) {
	b := newBench(t)
	isResumed := false
	blind := b.typed(func(s *engine.Spec[addArgs, addState, addResults]) { s.Settle = nil })
	blind.When = expr{f: func(*engine.Scope) cty.Value { return cty.BoolVal(isResumed) }}
	swap := b.onAllHosts(func(*addSpec) {}).Phases[0].Tasks[0]
	swap.Parallel = nil
	release, due := b.add("release", "release"), b.add("due", "due")
	release.When = expr{tasks: []string{swap.Name}, f: func(s *engine.Scope) cty.Value {
		return s.Tasks[swap.Name].Length().Equals(cty.Zero)
	}}
	p := b.program(&engine.Phase{Name: "replace", Tasks: []*engine.Task{blind, swap}, Rescue: []*engine.Task{release, due}})
	b.failStep("b")
	wantCode(t, b.run(p), ExitFailed)

	isResumed = true
	ctx := b.cancelAfter("one")
	wantCode(t, Resume(ctx, p, b.env, b.record(), ResumeOptions{StateDir: b.state}), ExitInterrupted)
	b.site.after = nil
	if o := b.abort(p); o.Failure == nil || !strings.Contains(o.Failure.Cause, "skipped: task.due.") {
		t.Errorf("got %+v, want only task.due to be named", o.Failure)
	}
}

// lostCommand returns a command whose effect cannot be checked.
func (b *bench) lostCommand() *engine.Task {
	return b.typed(func(s *engine.Spec[addArgs, addState, addResults]) {
		s.Opaque = true
		s.Settle = func(context.Context, engine.Look, addArgs, addState) (engine.Settlement, addResults, error) {
			return "", addResults{}, engine.ErrBlind
		}
	})
}

func TestAbortCleansUpOnlyAfterEndedCommand(t *testing.T) {
	for _, tc := range []struct {
		name    string
		cause   error
		isDown  bool
		codes   []int // of each abort
		effects string
	}{
		{"killed", conn.ErrKilled, false, []int{ExitOK}, "undrain=1"},
		{"may be running", conn.ErrOutcomeUnknown, false, []int{ExitUnknown}, "undrain=0"},
		{"may be running on a silent host", conn.ErrOutcomeUnknown, true, []int{ExitUnknown, ExitUnknown}, "undrain=0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := newBench(t)
			command := b.lostCommand()
			command.On = onHost("a")
			p := b.program(&engine.Phase{Tasks: []*engine.Task{command}, Always: []*engine.Task{b.add("undrain", "undrain")}})
			b.site.after = func(string) error { return tc.cause }
			wantCode(t, b.run(p), ExitUnknown)
			b.site.after = nil
			b.site.down["a"] = tc.isDown
			for i, code := range tc.codes {
				o := b.abort(p)
				wantCode(t, o, code)
				isLast := i == len(tc.codes)-1
				if isClosed := b.record().State == RunAborted; isClosed != isLast {
					t.Fatalf("abort %d: got the state %s", i+1, b.record().State)
				}
				if isLast && code != ExitOK && !strings.Contains(o.Failure.Cause, "skipped: task.undrain.") {
					t.Errorf("got %q, want the name of the skipped task", o.Failure.Cause)
				}
			}
			want(t, "effects", b.effects("undrain"), tc.effects)
		})
	}
}
