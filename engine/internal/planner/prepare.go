package planner

import (
	"context"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// prepareReads calls Prepare for the tasks that run on this machine whatever the tasks before them find, so that their
// work overlaps with that of the others. stop ends those that still work.
func (m *planner) prepareReads(ctx context.Context, p *engine.Program) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var preparing sync.WaitGroup
	s := evaluate.NewScope(m.env.Identity)
	for _, ph := range p.Phases {
		for _, t := range ph.Tasks {
			s.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		}
	}
	for _, ph := range p.Phases {
		for _, t := range ph.Tasks {
			isLocal := t.On == nil && !t.Looping()
			if m.resumed != nil || !t.Type.Prepares() || !isLocal || !isTrue(ph.When, s) || !isTrue(t.When, s) {
				continue
			}
			args, ds := t.Args.Bind(s)
			if ds.HasErrors() || m.env.Containment.WhyLeftOut(p, t.Type, "", args) != "" {
				continue // the plan reports that at its turn
			}
			plain, _ := args.UnmarkDeep()
			preparing.Go(func() { t.Type.Prepare(ctx, m.env.NewLook(p, nil), plain) })
		}
	}
	return func() {
		cancel()
		preparing.Wait()
	}
}

// isTrue reports whether a condition is absent, or known to hold.
func isTrue(when engine.Expr, s *engine.Scope) bool {
	if when == nil {
		return true
	}
	v, ds := when.Eval(s)
	holds, known := evaluate.Bool(v)
	return !ds.HasErrors() && known && holds
}
