package operation

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

func TestSlowPlanIsNotStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, progress, end := limitStall(t.Context())
		defer end()
		for range 5 {
			time.Sleep(repairPlanTimeout - time.Second)
			progress(runs.Event{Kind: runs.TaskEnd})
			time.Sleep(repairPlanTimeout - time.Second)
			progress(runs.Event{Kind: runs.TaskProgress, Done: 1})
		}
		if ctx.Err() != nil {
			t.Error("a plan that finishes its reads was ended")
		}
		for range 2 {
			time.Sleep(repairPlanTimeout - time.Second)
			progress(runs.Event{Kind: runs.TaskProgress})
		}
		if ctx.Err() == nil {
			t.Error("a plan that only waits was not ended")
		}
	})
}
