package runs

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// TestQuiet holds what keeps a task from using the survey of the task before it: a change, work on a host,
// and a second attempt.
func TestQuiet(t *testing.T) {
	b := newBench(t)
	var last time.Time // of a look
	var shares []bool
	fails := false
	read := func(name string) *engine.Task {
		return task(engine.Define(engine.Spec[struct{}, struct{}, struct{}]{
			Name: "look", Doc: "Looks.", Effect: engine.Read, Where: engine.Controller, Retryable: true,
			Observe: func(_ context.Context, l engine.Look, _ struct{}) (struct{}, error) {
				shares, last = append(shares, !l.Quiet.IsZero() && l.Quiet.Before(last)), time.Now()
				if name == "retried" && !fails {
					fails = true
					return struct{}{}, errors.New("not yet")
				}
				return struct{}{}, nil
			},
			Report: func(struct{}, struct{}) struct{} { return struct{}{} },
		}), name, nil)
	}
	retried := read("retried")
	retried.Retry = &engine.Retry{Attempts: lit(cty.NumberIntVal(2)), Interval: str("1ms")}
	p := b.program(&engine.Phase{Tasks: []*engine.Task{
		read("first"), read("second"), b.add("change", "k"), read("after_change"), b.onHost(read("on_host"), "a"), read("after_host"), retried,
	}})
	wantCode(t, Run(t.Context(), p, b.env, nil, RunOptions{StateDir: b.state}), ExitOK)
	if want := []bool{false, true, false, true, false, true, false}; !slices.Equal(shares, want) {
		t.Errorf("got %v, want %v", shares, want)
	}
}
