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
	spec, isKnown := evaluate.FindHost(w.program, e.Host)
	if w.env.GuardNeighbours == nil || !isKnown || t.Type.Independent {
		return nil
	}
	host, err := w.host(ctx, spec)
	if err != nil {
		return nil // the observation of a task reports it, and the run asks the guard again
	}
	look := w.newLook(host.Reader)
	look.Warn = func(summary, detail string) { w.addWarnings(engine.Diagnostics{{Summary: summary, Detail: detail}}) }
	units, paths := evaluate.ListTargets(t.Type, args, look.Cluster, planned)
	err = w.env.GuardNeighbours(ctx, look, w.plan.Cluster, t.Type, units, paths)
	if refusal, isRefused := errors.AsType[*world.Refusal](err); isRefused {
		return w.refuseChange(t, e, refusal.Failed...)
	}
	if err != nil {
		return w.failObservation(t, e, err)
	}
	return nil
}
