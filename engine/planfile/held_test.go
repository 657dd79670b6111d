package planfile

import (
	"context"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// TestArgumentsOfAWait checks that a saved plan is as tolerant as a run. A task that waits gets the state that an
// earlier task has read, and parts of that state change by themselves, such as the storage version after a restart.
func TestArgumentsOfAWait(t *testing.T) {
	type arguments struct {
		WaitFor  *string `play:"wait_for"`
		AsBefore string  `play:"as_before"`
	}
	health := engine.Define(engine.Spec[arguments, struct{}, struct{}]{
		Name: "health", Doc: "Reads or waits.", Effect: engine.Read, Where: engine.Controller, Retryable: true,
		Observe: func(context.Context, engine.Look, arguments) (struct{}, error) { return struct{}{}, nil },
		Report:  func(arguments, struct{}) struct{} { return struct{}{} },
		Await:   func(arguments, struct{}) error { return nil },
	})
	planFile := func(address string, waitFor cty.Value, asBefore string) (*File, []byte) {
		p := small()
		p.Entries = append(p.Entries, runs.Entry{
			Kind: runs.TaskEntry, Address: address, Type: health.Name, Effect: engine.Read, Definition: health,
			Args: cty.ObjectVal(map[string]cty.Value{"wait_for": waitFor, "as_before": cty.StringVal(asBefore)}),
		})
		return saved(t, p)
	}
	waits, reads := cty.StringVal("serving"), cty.NullVal(cty.String)
	for name, c := range map[string]struct {
		address         string
		then, now       cty.Value
		wantDifferences int
	}{
		"a wait":                    {"task.proof", waits, waits, 0},
		"a wait in a hook":          {"hook.after_run/task.proof", waits, waits, 0},
		"a read":                    {"task.proof", reads, reads, 1},
		"a read in a hook":          {"hook.after_run/task.proof", reads, reads, 1},
		"a wait that became a read": {"task.proof", waits, reads, 2},
	} {
		_, text := planFile(c.address, c.then, "3.6.0")
		then, err := Read(text)
		if err != nil {
			t.Fatal(err)
		}
		now, _ := planFile(c.address, c.now, "3.7.0")
		if got := Compare(&then.Plan, &now.Plan); len(got) != c.wantDifferences {
			t.Errorf("%s: got the differences %v, want %d", name, got, c.wantDifferences)
		}
	}
}

func TestResultsThatChangeByThemselves(t *testing.T) {
	type results = map[string]cty.Value
	first, second := cty.StringVal("918bca27"), cty.StringVal("8fe2683e")
	for name, c := range map[string]struct {
		isNeeded        bool
		then, now       results
		wantDifferences int
	}{
		"a unit that needs no change has restarted": {false, results{"invocation_id": first}, results{"invocation_id": second}, 0},
		"a unit may stop by itself now":             {true, results{"changed": cty.True}, results{"changed": cty.UnknownVal(cty.Bool)}, 0},
		"the saved plan lacks a result":             {true, results{"exit_code": cty.Zero}, results{"exit_code": cty.Zero, "changed": cty.True}, 0},
		"the host already has other content":        {false, results{"sha256": first}, results{"sha256": second}, 1},
		"a change has another result":               {true, results{"sha256": first}, results{"sha256": second}, 1},
	} {
		planWith := func(r results) *Plan {
			p := small()
			p.Entries[1].Needed = c.isNeeded
			p.Entries[1].Results = cty.ObjectVal(r)
			f, _ := saved(t, p)
			return &f.Plan
		}
		if got := Compare(planWith(c.then), planWith(c.now)); len(got) != c.wantDifferences {
			t.Errorf("%s: got the differences %v, want %d", name, got, c.wantDifferences)
		}
	}
}
