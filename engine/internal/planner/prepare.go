package planner

import (
	"context"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// prepareReads calls Prepare for the tasks that run on this machine whatever the tasks before them find, so that their
// work overlaps with that of the others. stop ends those that still work.
func (m *planner) prepareReads(ctx context.Context, p *engine.Program) (stop func()) {
	s := evaluate.NewScope(m.env.Identity)
	tasks := listPreparing(p, s)
	if m.resumed != nil || len(tasks) == 0 {
		return func() {}
	}
	for _, ph := range p.Phases {
		for _, t := range ph.Tasks {
			s.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	var preparing sync.WaitGroup
	panics := make([]engine.Diagnostics, len(tasks))
	for i, t := range tasks {
		_, scope, _, _ := evaluate.TargetHost(t, s) // runsWithoutHost has found no error
		args, ds := t.Args.Bind(scope)
		if ds.HasErrors() {
			continue // the plan reports that at its turn
		}
		plain, _ := args.UnmarkDeep()
		preparing.Go(func() {
			address := "task." + t.Name
			defer evaluate.OnPanic(t, address, func(d engine.Diagnostic) { panics[i] = engine.Diagnostics{d} })
			if m.env.Containment.WhyLeftOut(p, t.Type, "", args) != "" {
				return
			}
			look := m.env.NewLook(p, nil)
			defer m.reportIfSlow(Entry{Kind: TaskEntry, Address: address, Name: address, Type: t.Type.Name, Effect: t.Type.Effect}, &look)()
			t.Type.Prepare(ctx, look, plain)
		})
	}
	return func() {
		cancel()
		preparing.Wait()
		m.addWarnings(slices.Concat(panics...))
	}
}

// listPreparing returns the tasks that have a Prepare, and run on this machine for certain.
func listPreparing(p *engine.Program, s *engine.Scope) (tasks []*engine.Task) {
	for _, ph := range p.Phases {
		for _, t := range ph.Tasks {
			if !t.Type.Prepares() || !runsWithoutHost(t, s) {
				continue
			}
			_, scope, _, _ := evaluate.TargetHost(t, s) // runsWithoutHost has found no error
			if evaluate.RunsForCertain(ph.When, s) && evaluate.RunsForCertain(t.When, scope) {
				tasks = append(tasks, t)
			}
		}
	}
	return tasks
}

// runsWithoutHost reports whether a task runs once and has no host, whatever other tasks find.
func runsWithoutHost(t *engine.Task, s *engine.Scope) bool {
	switch {
	case t.Looping():
		return false
	case t.On == nil:
		return true
	case len(t.On.Tasks()) > 0:
		return false
	}
	host, _, known, _ := evaluate.TargetHost(t, s) // with an error, it is not known
	return known && host == ""
}
