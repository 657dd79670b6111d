package runs

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestTaskThatWaits(t *testing.T) {
	type args struct {
		WaitFor *string `play:"wait_for"`
	}
	twice := &engine.Retry{Attempts: lit(cty.NumberIntVal(2)), Interval: str("1ms")}
	for name, c := range map[string]struct {
		waitFor     cty.Value
		retry       *engine.Retry
		code, looks int
	}{
		"does not wait":        {cty.NullVal(cty.String), nil, ExitOK, 1},
		"waits":                {cty.StringVal("soon"), nil, ExitOK, 3},
		"a site's retry block": {cty.StringVal("soon"), twice, ExitFailed, 2},
		"waiting cannot help":  {cty.StringVal("never"), nil, ExitFailed, 1},
	} {
		b, looks := newBench(t), 0
		read := task(engine.Define(engine.Spec[args, int, struct{}]{
			Name: "waiter", Doc: "Waits.", Effect: engine.Read, Where: engine.Controller, Retryable: true,
			Observe: func(context.Context, engine.Look, args) (int, error) { looks++; return looks, nil },
			Report:  func(args, int) struct{} { return struct{}{} },
			Await: func(a args, _ struct{}) error {
				switch {
				case *a.WaitFor == "never":
					return engine.ErrStop
				case looks < 3:
					return errors.New("not yet")
				}
				return nil
			},
		}), "read", map[string]engine.Expr{"wait_for": lit(c.waitFor)})
		read.Retry = c.retry
		o := Run(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{read}}), b.env, nil, RunOptions{StateDir: b.state})
		if o.ExitCode() != c.code || looks != c.looks {
			t.Errorf("%s: got exit code %d after %d looks, want %d after %d", name, o.ExitCode(), looks, c.code, c.looks)
		}
	}
}

// Between two looks, a member that serves already is waited for in vain.
func TestWaits(t *testing.T) {
	for waited, wait := time.Duration(0), usualWait.interval; waited < time.Minute; wait = min(time.Duration(float64(wait)*usualWait.backoff), usualWait.maxInterval) {
		if waited > 200*time.Millisecond && wait > waited/2 {
			t.Fatalf("after %s, the next look is %s later", waited, wait)
		}
		waited += wait
	}
}
