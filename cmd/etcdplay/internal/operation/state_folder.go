package operation

import (
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

// markLogs lets the logs of a fleet run expire that leaves its clusters as they are, and has no saved plan.
func (op *Operation) markLogs() {
	if op.Job != nil && op.Saved == nil && (op.Dry || !runs.ChangesCluster(op.Program)) {
		now := time.Now()
		retention.MarkFleet(op.state, op.Job.Spec.ID, now)
		retention.Expire(op.state, op.site.Types(), now)
	}
}

// prepareState comes before a run. It lets the record expire if the run leaves the cluster as it is, removes
// those that have expired, and makes room on a full disk. The record of a saved plan stays, since it
// refuses a second run.
func (op *Operation) prepareState(p *Plan) {
	now := time.Now()
	if op.Past == nil && op.Saved == nil && !runs.ChangesCluster(op.Program) {
		retention.MarkRun(op.state, op.Identity.ID, now)
	}
	retention.Expire(op.state, op.site.Types(), now)
	if retention.IsNearlyFull(op.state) {
		retention.FreeReserves(op.state)
		if op.Past == nil && p.Plan != nil {
			tasks.MakeRoomForBackup(op.state, p.Plan)
		}
	}
}
