package page

import (
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

func serving(n int) world.Budget { return world.Budget{Known: true, Voters: 3, Quorum: 2, Healthy: n} }

// A member that the first change stops was not down before.
func TestRunBeginsAsPlanned(t *testing.T) {
	r := genuine(t).Run
	stop := r.Processes[0].At.Add(time.Millisecond)
	r.Budgets = []runs.BudgetAt{{At: stop, Budget: serving(2)}}
	if got := runLevels(r, serving(3)); got[0].Healthy != 3 || !got[0].to.Equal(stop) || got[1].Healthy != 2 {
		t.Errorf("got %+v", got)
	}
}

// A plan counts parallel stops in their written order, which a run need not keep.
func TestParallelStopsEndInAnyOrder(t *testing.T) {
	r, planned := &runs.Record{Budgets: []runs.BudgetAt{{Budget: serving(0)}}}, serving(2)
	for parallel, want := range map[int]int{0: 1, 3: 0} {
		s := &step{Plan: &planfile.Step{Effect: engine.Change, Place: engine.InPhase, Parallel: parallel, After: &planned}}
		if got := stepPromises(s, r); len(got) != want {
			t.Errorf("parallel = %d: got %+v, want %d differences", parallel, got, want)
		}
	}
}
