package snapshot

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
)

func footprintOfRestore(_ context.Context, l engine.Look, a restoreArgs, _ restoreState) engine.Footprint {
	if log, apart := a.logDir(l.Cluster, l.RunID); apart {
		return engine.FootprintOf(a.DataDir, log)
	}
	return engine.FootprintOf(a.DataDir)
}

func footprintOfSwap(_ context.Context, l engine.Look, a swapArgs, _ swapState) engine.Footprint {
	dir := a.dataDir(l.Cluster)
	data := a.dataPlace(dir)
	if log, apart := a.logPlace(dir, l.RunID); apart {
		return engine.FootprintOf(data.live, data.aside, data.restored, log.live)
	}
	return engine.FootprintOf(data.live, data.aside, data.restored)
}
