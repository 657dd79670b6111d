package runs

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// describeServing returns the last words of an aborted restore, because an operator who aborts may believe that this
// rolls back. It is "" for any other run.
func (r *runner) describeServing(ctx context.Context) string {
	if !r.state.Replaced && !slices.ContainsFunc(r.state.Attempts, r.isRestoring) {
		return ""
	}
	live := r.surveyQuietly(ctx)
	isRolledBack := !r.state.Replaced || r.state.WayBack.State == history.WayBackDone
	if _, serves := history.SeenMembers(&live); !serves {
		return "No cluster serves now, as far as this machine can see. To find out how to go on: " + advice.Inline("check")
	}
	switch {
	case r.state.IsOldCluster(&live) || (r.state.Began == "" && isRolledBack):
		return fmt.Sprintf("The old cluster %s serves, with the data from before this run.", live.ID)
	case isRolledBack || r.outside.TakenOverBy != nil || r.outside.RepeatedBy != "":
		return fmt.Sprintf("Cluster %s serves. It is not the cluster from before this run.", live.ID)
	}
	if hadQuorum := r.state.Own != nil; !hadQuorum { // so there is no way back
		return fmt.Sprintf("The restored cluster %s serves, and the abort has kept it. To add any members that it lacks: %s", live.ID, advice.Inline("repair"))
	}
	return fmt.Sprintf("The restored cluster %s serves: the abort has not rolled the restore back. To return to the old cluster: %s",
		live.ID, advice.Run("undo-restore", "run="+r.env.Identity.ID))
}

func (r *runner) isRestoring(a history.Attempt) bool {
	recorded, _ := a.Task() // its type is known also if its results are damaged
	t := r.findType(recorded.Type)
	return t != nil && t.Purpose == engine.RestoresData
}
