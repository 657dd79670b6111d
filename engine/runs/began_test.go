package runs

import (
	"context"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// TestLookBegan: a task learns when the run began, and not when it did itself.
func TestLookBegan(t *testing.T) {
	b := newBench(t)
	var began []time.Time
	typ := engine.Define(engine.Spec[struct{}, struct{}, struct{}]{
		Name: "clock", Doc: "Notes the beginning.", Effect: engine.Read, Where: engine.Controller,
		Observe: func(_ context.Context, l engine.Look, _ struct{}) (struct{}, error) {
			if !l.Began.IsZero() {
				began = append(began, l.Began)
			}
			return struct{}{}, nil
		},
		Report: func(struct{}, struct{}) struct{} { return struct{}{} },
	})
	o := b.run(b.program(&engine.Phase{Name: "only", Tasks: []*engine.Task{task(typ, "first", nil), b.add("change", "key"), task(typ, "last", nil)}}))
	if o.Err != nil || len(began) != 2 || !began[0].Equal(began[1]) {
		t.Errorf("got %v, %v, want the same time twice", began, o.Err)
	}
}
