package runs

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// isLeftDown reports whether a run that has stopped leaves a cluster without a quorum. It asks the members unless they
// had one a moment ago, or the operator has stopped the run at once.
func (r *runner) isLeftDown(ctx context.Context) bool {
	last := r.watch.Exposure.Last
	hasCluster := r.watch.Exposure.Seen || r.state.Began != "" || r.state.Replaced
	if !hasCluster || (last.Known && !last.LacksQuorum()) {
		return false
	}
	if ctx.Err() != nil {
		return last.Known // a survey that was cut short shows nothing
	}
	c := r.survey(ctx, time.Time{}, engine.AwaitSilent)
	return ctx.Err() == nil && !c.Refused && (!c.Known || c.Budget().LacksQuorum())
}
