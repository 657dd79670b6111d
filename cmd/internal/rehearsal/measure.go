package rehearsal

import (
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Measure adds what the run without faults has shown: how it ended, and what each step took.
func (r *Result) Measure(run *runs.Record, load *Load) {
	r.Playbook, r.Cluster, r.Began = run.Playbook.Name, run.Cluster, run.Started
	r.Status, r.Message = runs.OK, ""
	if f := run.Failure; f != nil {
		r.Status, r.Message = f.Status, f.Message
	}
	began := run.Processes[0].At // Started has whole seconds
	r.Seconds, r.Exposed = run.Ended.Sub(began).Seconds(), run.Exposed.Seconds()
	r.Stall = load.Stall(began, run.Ended).Seconds()
	r.Steps = nil
	r.LeftOut, r.RanOutside = OutsideOf(run)
	numbers := stepNumbers(run)
	for _, t := range run.History {
		if t.Status == runs.Skipped || t.How == runs.LeftOut || engine.RoleOf(t.Type) == engine.Calls { // the tasks of a call are steps of their own
			continue
		}
		began := t.At.Add(-t.Elapsed)
		r.Steps = append(r.Steps, Step{
			Number: numbers[t.Address], Address: t.Address, Type: t.Type, Host: t.Host, Changed: t.Changed, Seconds: t.Elapsed.Seconds(),
			Exposed: exposedBetween(run.Budgets, began, t.At).Seconds(), Stall: load.Stall(began, t.At).Seconds(),
		})
	}
}

// stepNumbers returns the number of each step in the plan, by address.
func stepNumbers(run *runs.Record) map[string]int {
	numbers := map[string]int{}
	if f, err := planfile.OfRun(run); f != nil && err == nil {
		for _, s := range f.Plan.Steps {
			numbers[s.Address] = s.Number
		}
	}
	return numbers
}

// exposedBetween returns for how long of from … to the cluster could not tolerate a failure. While
// no member answers, it is assumed that nothing changes.
func exposedBetween(budgets []runs.BudgetAt, from, to time.Time) (sum time.Duration) {
	exposed, last := false, from
	for _, b := range budgets {
		if !b.At.Before(to) {
			break
		}
		if !b.Known {
			continue
		}
		if exposed && b.At.After(last) {
			sum += b.At.Sub(last)
		}
		if b.At.After(last) {
			last = b.At
		}
		exposed = b.IsExposed()
	}
	if exposed {
		sum += to.Sub(last)
	}
	return sum
}

// Faults returns the number of findings that are no notes.
func (r *Result) Faults() int {
	return len(slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.Note }))
}

// Fails reports whether something was found because of which the real run, or its continuation after
// a stop, would fail.
func (r *Result) Fails() bool {
	return r.Status != runs.OK || r.Faults() > 0 || slices.ContainsFunc(r.Stops, func(s Stop) bool { return s.Status != runs.OK })
}
