package planner

import (
	"context"
	"errors"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// NeighbourGuard judges a change of these units and paths on the Look's host. It returns a *world.Refusal if they belong
// to a member of another cluster than c, and calls Look.Warn if the two clusters share them.
type NeighbourGuard = func(ctx context.Context, l engine.Look, c world.Cluster, t *engine.Type, units, paths []string) error

// planNeighbours refuses a change that would hit another cluster on the same host. It comes before the type's own guard,
// whose advice would be about the wrong unit.
func (w *planWalk) planNeighbours(ctx context.Context, t *engine.Task, e *Entry, args cty.Value, planned engine.Planned) error {
	look, isGuarded := w.lookForNeighbours(ctx, t, e.Host)
	if !isGuarded {
		return nil
	}
	look.Warn = func(summary, detail string) { w.addWarnings(engine.Diagnostics{{Summary: summary, Detail: detail}}) }
	units, paths := evaluate.ListTargets(t.Type, args, look.Cluster, planned)
	err := w.env.GuardNeighbours(ctx, look, w.plan.Cluster, t.Type, units, paths)
	if refusal, isRefused := errors.AsType[*world.Refusal](err); isRefused {
		return w.refuseChange(t, e, refusal.Failed...)
	}
	if err != nil {
		return w.failObservation(t, e, err)
	}
	return nil
}

// readNeighbours lets the guard read a host ahead of planNeighbours. It may run for several hosts at once.
func (w *planWalk) readNeighbours(ctx context.Context, t *engine.Task, host string) {
	if look, isGuarded := w.lookForNeighbours(ctx, t, host); isGuarded {
		look.Warn = func(string, string) {}
		_ = w.env.GuardNeighbours(ctx, look, w.plan.Cluster, t.Type, nil, nil) // planNeighbours reports what it finds
	}
}

// lookForNeighbours returns the access of the guard, unless the guard is not asked for this task and host.
func (w *planWalk) lookForNeighbours(ctx context.Context, t *engine.Task, name string) (look engine.Look, isGuarded bool) {
	spec, isKnown := evaluate.FindHost(w.program, name)
	if w.env.GuardNeighbours == nil || !isKnown || t.Type.Independent {
		return look, false
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return look, false // the observation of a task reports it, and the run asks the guard again
	}
	return w.newLook(host.Reader), true
}
