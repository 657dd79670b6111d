package planner

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planAlways plans the always tasks of a phase. The plan states of them only what is so after a
// failure too. It stops where they would stop a run in which no task has failed.
func (w *planWalk) planAlways(ctx context.Context, ph *engine.Phase, s *engine.Scope, perhaps bool) error {
	if len(ph.Always) == 0 {
		return nil
	}
	before := w.savePoint()
	usual := s.With(func(c *engine.Scope) { c.Tasks = maps.Clone(s.Tasks) })
	inner := afterFailure(ph, s)
	for _, t := range ph.Always {
		if err := w.planLoop(ctx, t, inner, engine.InAlways, perhaps); err != nil {
			return err
		}
		s.Tasks[t.Name] = inner.Tasks[t.Name]
	}
	// A run that was begun has to be resumed or aborted in any case.
	if perhaps || w.resumed != nil || !slices.ContainsFunc(w.plan.Entries[len(before.entries):], dependsOnResults) {
		return nil
	}
	after := w.savePoint()
	w.returnTo(before)
	for _, t := range ph.Always {
		if err := w.planLoop(ctx, t, usual, engine.InAlways, false); err != nil {
			return err
		}
	}
	w.returnTo(after)
	return nil
}

// dependsOnResults reports whether the entry needs results that are not known.
func dependsOnResults(e Entry) bool {
	return e.Perhaps || len(e.Waits) > 0 || strings.HasSuffix(e.Address, "[*]")
}

// planPoint is how far a plan has come.
type planPoint struct {
	world, without *world.World
	begun          world.Cluster
	changed        bool
	largest        int64
	number         int
	entries        []Entry
	notes          engine.Diagnostics
}

func (w *planWalk) savePoint() planPoint {
	p := planPoint{
		world: w.world.Clone(), begun: w.begun, changed: w.changed, largest: w.largest, number: w.number,
		entries: slices.Clip(w.plan.Entries), notes: slices.Clip(w.plan.Notes),
	}
	if w.without != nil {
		p.without = w.without.Clone()
	}
	return p
}

func (w *planWalk) returnTo(p planPoint) {
	w.world, w.without, w.begun, w.changed, w.largest, w.number = p.world, p.without, p.begun, p.changed, p.largest, p.number
	w.plan.Entries, w.plan.Notes = p.entries, p.notes
}
