package restore

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func footprintOfRestore(_ context.Context, l engine.Look, a restoreArgs, _ restoreState) engine.Footprint {
	f := plans.OwnerFootprint(a.DataDir)
	if log, apart := a.logDir(l.Cluster, l.RunID); apart {
		f = plans.OwnerFootprint(a.DataDir, log)
	}
	// Root fills the new data directory, so its parent has to be safe, as for a member that joins. A data directory
	// of which only member is replaced is already listed.
	if a.DataDir != "" && !a.memberOnly(l.Cluster) {
		f.Folders = append(f.Folders, a.DataDir)
	}
	return f
}
