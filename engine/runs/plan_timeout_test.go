package runs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

func TestPlanExtendsDefaultTimeout(t *testing.T) {
	type none = struct{}
	hash := engine.Define(engine.Spec[none, none, none]{
		Name: "hash", Doc: "Takes ten minutes.", Effect: engine.Read, Where: engine.Controller,
		Report: func(none, none) none { return none{} },
		Observe: func(ctx context.Context, l engine.Look, _ none) (none, error) {
			if l.Extend != nil {
				l.Extend(10 * time.Minute)
			}
			engine.Sleep(ctx, 10*time.Minute)
			return none{}, ctx.Err()
		},
	})
	for isChosen, want := range map[bool]time.Duration{false: 10 * time.Minute, true: 3 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			b, read := newBench(t), task(hash, "hash", nil)
			if isChosen {
				read.Timeout = str("3m")
			}
			begun := time.Now()
			_, err := MakePlan(t.Context(), b.program(&engine.Phase{Tasks: []*engine.Task{read}}), b.env)
			if got := time.Since(begun); got != want {
				t.Errorf("got %v after %s, want %s", err, got, want)
			}
		})
	}
}
