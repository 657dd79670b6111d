package runs

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// guardNeighbours refuses a change that would hit another cluster on the same host. The plan cannot do that for
// arguments that it did not know, and a resumed run goes past the refusals of its plan.
func (x *taskRun) guardNeighbours(ctx context.Context, look engine.Look, planned engine.Planned) error {
	if x.env.GuardNeighbours == nil || look.Host == nil || x.t.Type.Independent {
		return nil
	}
	x.mu.Lock()
	withoutHosts := world.World{Cluster: x.world.Cluster}
	cluster := withoutHosts.Clone().Cluster
	x.mu.Unlock()
	look.Warn = func(string, string) {} // warnings are for the decision on the plan
	units, paths := evaluate.ListTargets(x.t.Type, x.plain, look.Cluster, planned)
	return x.env.GuardNeighbours(ctx, look, cluster, x.t.Type, units, paths)
}
