package runs

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// transferTask takes ten minutes, and has one by default. Its work is seen to advance for so long.
func transferTask(advances time.Duration) *engine.Task {
	type none = struct{}
	return task(engine.Define(engine.Spec[none, none, none]{
		Name: "transfer", Doc: "Waits.", Effect: engine.Read, Where: engine.Controller,
		Report: func(none, none) none { return none{} },
		Observe: func(ctx context.Context, _ engine.Look, _ none) (none, error) {
			engine.Sleep(ctx, 10*time.Minute)
			return none{}, ctx.Err()
		},
		Watch: func(none) engine.Watcher {
			begun := time.Now()
			return func(context.Context, engine.Look) engine.Headway {
				if time.Since(begun) > advances {
					return engine.Headway{Text: "b has stalled", Remedy: "Check its disk."}
				}
				return engine.Headway{Advanced: true, Text: "b is receiving"}
			}
		},
	}), "transfer", nil)
}

func TestTimeoutFollowsProgress(t *testing.T) {
	for name, c := range map[string]struct {
		timeout                  engine.Expr
		isDefault                bool
		advances, stopped, takes time.Duration
		cause                    string
	}{
		"the type's default": {advances: time.Hour, takes: 10 * time.Minute},
		"a shipped default":  {timeout: str("3m"), isDefault: true, advances: time.Hour, takes: 10 * time.Minute},
		"a chosen limit":     {timeout: str("3m"), advances: time.Hour, takes: 3 * time.Minute, cause: "timed out after 3m0s: b is receiving. A timeout that you set"},
		"a stall":            {advances: 4 * time.Minute, takes: 5 * time.Minute, cause: "timed out after 1m0s without progress: b has stalled. Check its disk."},
		"Ctrl-C":             {advances: time.Hour, stopped: 121 * time.Second, takes: 3 * time.Minute, cause: "timed out after 3m0s: b is receiving."},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, transfer, stop := newBench(t), transferTask(c.advances), make(chan struct{})
			transfer.Timeout, transfer.TimeoutIsDefault = c.timeout, c.isDefault
			if c.stopped > 0 {
				time.AfterFunc(c.stopped, func() { close(stop) })
			}
			begun, cause := time.Now(), ""
			o := Run(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{transfer}}), b.env, nil, RunOptions{StateDir: b.state, Stop: stop})
			if o.Failure != nil {
				cause = o.Failure.Cause
			}
			if took := time.Since(begun); took != c.takes || !strings.HasPrefix(cause, c.cause) || (cause == "") != (c.cause == "") {
				t.Errorf("%s: got %q after %s, want %q after %s", name, cause, took, c.cause, c.takes)
			}
			if !slices.ContainsFunc(b.events, func(e Event) bool { return e.Kind == TaskProgress && e.Message == "b is receiving" }) {
				t.Errorf("%s: the progress is not shown", name)
			}
		})
	}
}

func TestPostponedWorkFollowsLastTask(t *testing.T) {
	type none = struct{}
	b, seen := newBench(t), ""
	first := task(engine.Define(engine.Spec[none, none, none]{
		Name: "informer", Doc: "Informs.", Effect: engine.Change, Where: engine.Controller,
		Apply: func(_ context.Context, h engine.Hands, _, _ none) (none, error) {
			h.Afterwards(func(context.Context) { seen = b.effects("last") })
			return none{}, nil
		},
	}), "first", nil)
	wantCode(t, b.run(b.program(&engine.Phase{Tasks: []*engine.Task{first, b.add("last", "last")}})), ExitOK)
	want(t, "effects before the postponed work", seen, "last=1")
}
