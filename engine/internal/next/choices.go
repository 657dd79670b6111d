package next

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// A resume repeats readings, because guards, waits, conditions and permissions must see the present. But a reading also
// chooses: a playbook drains the leader, moves the leadership, and restarts "the leader". So once a change has begun
// with a result, everything that chooses by that result gets the same value. evaluate/choices.go says which expressions
// choose. The changes of a phase that has begun again count as not begun, so a rescued phase chooses anew.

// Choices returns engine.Scope.Chosen for the results in s.
func (w Walk) Choices(s *engine.Scope) map[string]cty.Value {
	chosen := map[string]cty.Value{}
	for _, reading := range w.listRepeatable(s) {
		kept := w.findKept(reading, s, func(change *engine.Task, result string, _ cty.Value) bool {
			return evaluate.ChoosesBy(change, reading.Name, result)
		})
		if len(kept) > 0 {
			chosen[reading.Name] = applyKept(reading, s, kept)
		}
	}
	return chosen
}

// Condition decides whether the when of a round or of a phase, which has these tasks, may be evaluated. A condition on
// the name of a host or a member may check the present, or choose a host. Nothing tells these two uses apart.
//
//   - Continue: the condition is evaluated with the present results.
//   - Refuse: a change has begun with another name, with which the condition would have another value.
func (w Walk) Condition(when engine.Expr, tasks []*engine.Task, s *engine.Scope) Decision {
	for _, reading := range w.listRepeatable(s) {
		if !evaluate.ExprRefersTo(when, reading.Name) || !slices.ContainsFunc(tasks, evaluate.TaskMayChange) {
			continue
		}
		kept := w.findKept(reading, s, func(change *engine.Task, result string, before cty.Value) bool {
			results := []string{result}
			return w.namesMember(before) && evaluate.ExprUses(when, reading.Name, results) && evaluate.TaskUses(change, reading.Name, results)
		})
		if len(kept) == 0 {
			continue
		}
		asBefore := s.With(func(c *engine.Scope) {
			c.Tasks, c.Kept = maps.Clone(s.Tasks), nil
			c.Tasks[reading.Name] = applyKept(reading, s, kept)
		})
		if isFalse(when, asBefore) != isFalse(when, s) {
			return Decision{Action: Refuse, Reason: fmt.Sprintf(
				"%s.%s was %q when %s began, and has changed since. This condition depends on it, and may be meant to choose "+
					"the same host. Nothing was changed. Close this run with %s, and start a new run",
				w.addressOf(reading), kept[0].result, kept[0].value.AsString(), kept[0].change, advice.Inline("abort", w.State.Head.ID))}
		}
	}
	return Decision{Action: Continue, Reason: "the condition chooses no other host than before"}
}

func isFalse(when engine.Expr, s *engine.Scope) bool {
	v, ds := when.Eval(s)
	if ds.HasErrors() {
		return false
	}
	holds, isKnown := evaluate.Bool(v)
	return isKnown && !holds
}

func (w Walk) namesMember(v cty.Value) bool {
	if v.Type() != cty.String || v.IsNull() || v.IsMarked() || v.AsString() == "" {
		return false
	}
	_, isHost := evaluate.FindHost(w.Program, v.AsString())
	return isHost || w.State.ExpectsMember(v.AsString())
}

// listRepeatable returns the readings in s whose results may differ from those that an earlier process had.
func (w Walk) listRepeatable(s *engine.Scope) []*engine.Task {
	if !w.State.IsResumed() {
		return nil
	}
	return slices.DeleteFunc(w.listTasks(), func(t *engine.Task) bool {
		_, hasResults := s.Tasks[t.Name]
		return !t.Type.Volatile || !hasResults
	})
}

func (w Walk) listTasks() (all []*engine.Task) {
	for _, ph := range w.Program.Phases {
		all = slices.Concat(all, ph.Tasks, ph.Rescue, ph.Always)
	}
	return all
}

// keptResult is the value that a result had when the first change began that uses it.
type keptResult struct {
	key, result string // key is that of the reading's round; "" without a loop
	value       cty.Value
	change      string // its address
}

// findKept returns those results of a reading that have changed since a change began which uses them.
func (w Walk) findKept(reading *engine.Task, s *engine.Scope, uses func(change *engine.Task, result string, before cty.Value) bool) (kept []keptResult) {
	changes := w.listBegunChanges(reading)
	rounds := listRounds(reading, s)
	for _, key := range slices.Sorted(maps.Keys(rounds)) {
		address := w.addressOf(reading)
		if reading.Looping() {
			address += fmt.Sprintf("[%q]", key)
		}
		undecided := evaluate.Attributes(rounds[key])
		for _, change := range changes {
			before, isKnown := w.State.FindReading(reading, address, change.line)
			if !isKnown {
				continue
			}
			for _, r := range reading.Type.Results {
				now, isUndecided := undecided[r.Name]
				value := before.GetAttr(r.Name)
				if !isUndecided || !value.IsWhollyKnown() || !uses(change.task, r.Name, value) { // a secret is not recorded
					continue
				}
				delete(undecided, r.Name)
				if !value.RawEquals(now) {
					kept = append(kept, keptResult{key, r.Name, value, w.addressOf(change.task)})
				}
			}
		}
	}
	return kept
}

type begunChange struct {
	task *engine.Task
	line int
}

// listBegunChanges returns the begun changes that refer to a reading, the oldest first.
func (w Walk) listBegunChanges(reading *engine.Task) (changes []begunChange) {
	for _, t := range w.listTasks() {
		if !evaluate.TaskRefersTo(t, reading.Name) || !evaluate.TaskMayChange(t) {
			continue
		}
		if line := w.State.FindFirstChange(w.addressOf(t)); line > 0 {
			changes = append(changes, begunChange{t, line})
		}
	}
	slices.SortFunc(changes, func(a, b begunChange) int { return cmp.Compare(a.line, b.line) })
	return changes
}

// listRounds returns the results of the rounds of a reading that have run, by their keys.
func listRounds(reading *engine.Task, s *engine.Scope) map[string]cty.Value {
	isObject := func(v cty.Value) bool { return v.IsKnown() && !v.IsNull() && !v.IsMarked() && v.CanIterateElements() }
	results := s.Tasks[reading.Name]
	rounds := map[string]cty.Value{"": results}
	if reading.Looping() && isObject(results) {
		rounds = results.AsValueMap()
	}
	maps.DeleteFunc(rounds, func(_ string, v cty.Value) bool {
		return !isObject(v) || !evaluate.Attributes(v)["status"].RawEquals(cty.StringVal(string(outcome.OK)))
	})
	return rounds
}

// applyKept returns the results of a reading in s, with the kept values.
func applyKept(reading *engine.Task, s *engine.Scope, kept []keptResult) cty.Value {
	rounds := map[string]cty.Value{"": s.Tasks[reading.Name]}
	if reading.Looping() {
		rounds = s.Tasks[reading.Name].AsValueMap()
	}
	for _, k := range kept {
		attrs := evaluate.Attributes(rounds[k.key])
		attrs[k.result] = k.value
		rounds[k.key] = cty.ObjectVal(attrs)
	}
	if reading.Looping() {
		return evaluate.LoopResults(reading, slices.Sorted(maps.Keys(rounds)), rounds)
	}
	return rounds[""]
}
