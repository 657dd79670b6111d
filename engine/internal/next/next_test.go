package next

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/world"
)

// The tests of package runs hold each decision against a plan and its run. These have the cases that are hard to reach there.

func stateAfter(t *testing.T, lines ...any) *history.State {
	s := history.NewState()
	for _, line := range lines {
		if err := s.Apply(line); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func process(operation string) any {
	return history.IncarnationLine{T: "incarnation", Operation: operation}
}

func stop(exit int) any { return history.StopLine{T: "stop", Exit: exit} }

func TestOnlyAnAbortAfterAFailedOneGivesUp(t *testing.T) {
	run, abort := process("run"), process("abort")
	for name, c := range map[string]struct {
		before []any
		cause  Cause
		want   Action
	}{
		"the first abort":          {[]any{run, stop(outcome.ExitFailed)}, Failed, StayOpen},
		"after a failed abort":     {[]any{run, abort, stop(outcome.ExitFailed)}, Failed, GiveUp},
		"after a killed abort":     {[]any{run, abort}, Failed, StayOpen},
		"after Ctrl-C":             {[]any{run, abort, stop(outcome.ExitInterrupted)}, Failed, StayOpen},
		"a resume came in between": {[]any{run, abort, stop(outcome.ExitFailed), process("resume"), stop(outcome.ExitFailed)}, Failed, StayOpen},
		"Ctrl-C in the second":     {[]any{run, abort, stop(outcome.ExitFailed)}, Interrupted, Stop},
		"an open change":           {[]any{run}, AbortedAtOpenChange, Close},
	} {
		if got := EndAbort(stateAfter(t, append(c.before, abort)...), c.cause); got.Action != c.want {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}

func TestStoppedOnlyVoterIsNotAskedAgain(t *testing.T) {
	up, down := world.Budget{Known: true, Voters: 1, Healthy: 1}, world.Budget{Known: true, Voters: 1}
	for name, c := range map[string]struct {
		budgets []world.Budget
		where   engine.Where
		want    bool
	}{
		"the only member was stopped": {[]world.Budget{up, down}, engine.Controller, false},
		"a resume found no cluster":   {[]world.Budget{up, down, {}}, engine.Controller, false},
		"a read of its host":          {[]world.Budget{up, down}, engine.OnHost, true},
		"it was started again":        {[]world.Budget{up, down, up}, engine.Controller, true},
		"it was down from the start":  {[]world.Budget{down}, engine.Controller, true},
		"no change has begun":         {nil, engine.Controller, true},
	} {
		lines := []any{process("run")}
		for _, b := range c.budgets {
			lines = append(lines, history.SpareLine{T: "spare", Budget: b})
		}
		w := Walk{State: stateAfter(t, append(lines, process("resume"))...), Program: &engine.Program{}}
		read := &engine.Task{Type: &engine.Type{Effect: engine.Read, Volatile: true, Where: c.where}}
		if got := w.isOutdated(read); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
