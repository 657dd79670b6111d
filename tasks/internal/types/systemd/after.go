package systemd

import (
	"context"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A change of a unit ends with an observation of it, for the task's results. Its verification follows at once, and
// begins with that observation instead of a second one.

// afterLasts is how long it does so. The process may have been suspended in between.
const afterLasts = 50 * time.Millisecond

// statesAfter has a stateAfter by the address of its task.
type statesAfter struct{ sync.Map }

type stateAfter struct {
	unitState
	read time.Time
}

// keepStateAfter keeps the state that was read a moment ago, after the task's change.
func keepStateAfter(l engine.Look, s unitState) {
	if l.Task != "" {
		memo.Shared[statesAfter](l.Kept).Store(l.Task, stateAfter{s, time.Now().Round(0)})
	}
}

// observeAfter is observeUnit, but takes the state that was kept, once.
func observeAfter(ctx context.Context, l engine.Look, a unitArgs) (unitState, error) {
	kept, _ := memo.Shared[statesAfter](l.Kept).LoadAndDelete(l.Task)
	if s, ok := kept.(stateAfter); ok && time.Since(s.read).Abs() < afterLasts {
		return s.unitState, nil
	}
	return observeUnit(ctx, l, a)
}
