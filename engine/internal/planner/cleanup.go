package planner

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// cleanupAt returns the tasks of rescue and always that an abort would run if the run ended now:
// the phase's tasks that are planned are done, and no other has begun. It reads nothing, so a task
// may be among them that finds nothing to do.
func (w *planWalk) cleanupAt(ph *engine.Phase, s *engine.Scope) []Cleanup {
	if w.resumed != nil || len(ph.Rescue)+len(ph.Always) == 0 {
		return nil
	}
	inner := evaluate.AfterUnknownError(s)
	for _, t := range ph.Tasks {
		if _, planned := s.Tasks[t.Name]; !planned {
			inner.Tasks[t.Name] = evaluate.SkippedResults(t)
		}
	}
	var all []Cleanup
	for _, t := range slices.Concat(ph.Rescue, ph.Always) {
		if evaluate.TaskMayChange(t) && !evaluate.IsWayBack(t) {
			all = append(all, w.cleanupRounds(t, inner)...)
		}
		inner.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
	}
	return all
}

// cleanupRounds returns the rounds of a task of rescue or always that would run.
func (w *planWalk) cleanupRounds(t *engine.Task, s *engine.Scope) []Cleanup {
	address := w.prefix + "task." + t.Name
	rounds, isKnown := evaluate.ListPossibleRounds(t, address, s)
	if !isKnown {
		return []Cleanup{{Address: address, Perhaps: true}}
	}
	var all []Cleanup
	for _, r := range rounds {
		all = append(all, Cleanup{Address: r.Address, Host: r.Host, Perhaps: !r.IsCertain, Starts: w.startsMember(t, r.Host, r.Address, r.Scope)})
	}
	return all
}

// startsMember reports whether the task would start a member that the plan has stopped.
func (w *planWalk) startsMember(t *engine.Task, host, address string, s *engine.Scope) bool {
	defer evaluate.OnPanic(t, address, func(d engine.Diagnostic) { w.addWarnings(engine.Diagnostics{d}) })
	unit := w.program.Cluster.On(host).Unit
	if h := w.world.Hosts[host]; h == nil || h.Units[unit] != "stopped" || t.Type.Role != engine.Plain {
		return false
	}
	args, ds := evaluate.BindArguments(t, s)
	if ds.HasErrors() {
		return false
	}
	args, _ = args.UnmarkDeep()
	after := w.world.Clone()
	_, results := t.Type.Plan(engine.Planning{World: after, Host: host, Cluster: w.program.Cluster.On(host), RunID: w.env.Identity.ID, Address: address}, args, engine.State{})
	t.Type.Advance(host, address, args, results, after)
	return after.Host(host).Units[unit] != "stopped"
}

// noteCleanup adds to the entries of one task what an abort would run if the run ended there,
// where it is not known whether the task has taken effect.
func (w *planWalk) noteCleanup(entries []Entry, before, after []Cleanup) {
	sure := func(all []Cleanup, address string) bool {
		return slices.ContainsFunc(all, func(c Cleanup) bool { return c.Address == address && !c.Perhaps })
	}
	var both []Cleanup
	for _, c := range slices.Concat(after, before) {
		if !slices.ContainsFunc(both, func(have Cleanup) bool { return have.Address == c.Address }) {
			c.Perhaps = !sure(before, c.Address) || !sure(after, c.Address)
			both = append(both, c)
		}
	}
	for i := range entries {
		entries[i].Cleanup = append(entries[i].Cleanup, both...) // after that of a called playbook
	}
}

// plannedTimeout returns after which time a task is given up, zero if it never is.
func plannedTimeout(t *engine.Task, s *engine.Scope) time.Duration {
	if t.Timeout == nil && t.Type.Role != engine.Plain {
		return 0
	}
	limit, ds := evaluate.Duration(t.Timeout, s, t.Type.Timeout)
	if ds.HasErrors() { // whoever needs it reports that
		return 0
	}
	return limit
}

// parallelRounds returns how many rounds of the task run at the same time.
func parallelRounds(t *engine.Task, s *engine.Scope) int {
	if t.Parallel == nil || t.OnEach == nil {
		return 0
	}
	n, ds := evaluate.Number(t.Parallel, s, 1)
	if ds.HasErrors() {
		return 0
	}
	return int(n)
}
