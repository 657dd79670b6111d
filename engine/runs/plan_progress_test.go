package runs

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// TestEachReadOfAPlanIsReported has each function of a type that gets a Look in a plan report its progress.
func TestEachReadOfAPlanIsReported(t *testing.T) {
	b := newBench(t)
	report := func(l engine.Look, name string, done int64) {
		l.Progress(done, 10)
		l.Say("%s", name)
	}
	slow := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "slow", Doc: "Reads for long.", Effect: engine.Read, Where: engine.Controller,
		Prepare: func(_ context.Context, l engine.Look, _ countArgs) { report(l, "Prepare", 1) },
		Observe: func(_ context.Context, l engine.Look, _ countArgs) (int, error) {
			report(l, "Observe", 4)
			return 0, nil
		},
		Report: func(countArgs, int) countResults { return countResults{} },
	})
	careful := engine.Define(engine.Spec[countArgs, int, countResults]{
		Name: "careful", Doc: "Reads for long before its change.", Effect: engine.Change, Where: engine.Controller,
		Precheck: func(_ context.Context, l engine.Look, _ countArgs, _ *world.World) error {
			report(l, "Precheck", 2)
			return nil
		},
		Loses: func(_ context.Context, l engine.Look, _ countArgs, _ *world.World) engine.Loss {
			report(l, "Loses", 3)
			return engine.Loss{}
		},
		Apply: func(context.Context, engine.Hands, countArgs, int) (countResults, error) { return countResults{}, nil },
	})
	var mu sync.Mutex
	var events []Event
	b.env.Looking = func(e Event) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, e)
	}
	args := map[string]engine.Expr{"key": str("k")}
	tasks := []*engine.Task{task(slow, "read", args), task(careful, "change", args)}
	plan, err := MakePlan(t.Context(), b.program(&engine.Phase{Tasks: tasks}), b.env)
	if err != nil || len(plan.Failed) > 0 {
		t.Fatal(err, plan.Failed)
	}
	for i, name := range []string{"Prepare", "Precheck", "Loses", "Observe"} {
		said := slices.IndexFunc(events, func(e Event) bool { return e.Message == name })
		if said < 0 {
			t.Errorf("the text of %s was not reported", name)
			continue
		}
		own := slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Entry != events[said].Entry })
		isComplete := len(own) == 4 && own[0].Kind == TaskStart && own[3].Kind == TaskEnd
		if !isComplete || own[1].Done != int64(i+1) || own[0].Entry.Name == "" {
			t.Errorf("%s: got %+v, want the start, the figures, the text and the end of a task", name, own)
		}
	}
}
