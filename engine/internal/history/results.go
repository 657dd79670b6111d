package history

import (
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// A rescue undoes only what its run has done. So it has to tell three kinds of unfinished
// tasks apart: one that was not reached has the status skipped, one that failed before it
// changed anything has changed = false, and any other has changed = null.

// trace is what the attempts at a change have left, since its phase began last.
type trace struct {
	sent bool // the last attempt was begun, and is not known to be without effect
	left bool // an attempt has failed, and had an effect or may have had one
}

// noteTrace follows a line of the journal.
func (f *State) noteTrace(line any) {
	switch l := line.(type) {
	case IntentLine:
		f.traces[l.Task] = trace{sent: true, left: f.traces[l.Task].left}
	case FailLine:
		f.traces[l.Task] = trace{left: f.traces[l.Task].left || l.Effect != EffectNone}
	}
}

// IsUntouched reports whether no attempt at the task can have had an effect.
func (f *State) IsUntouched(address string) bool { return f.traces[address] == trace{} }

// HasTriedChange reports whether the task, one of its rounds or a task that it calls has tried a change, since its phase
// began last.
func (f *State) HasTriedChange(task string) bool { return hasTask(f.traces, task) }

// mayHaveChanged is HasTriedChange without the attempts that are known to have had no effect.
func (f *State) mayHaveChanged(task string) bool {
	for address := range f.traces {
		if evaluate.BelongsTo(address, []string{task}) && !f.IsUntouched(address) {
			return true
		}
	}
	return false
}

// WasReached reports whether the latest attempt of its phase has left any record of the task or round.
func (f *State) WasReached(address string) bool {
	return f.HasBegun(address) || hasTask(f.Loops, address) || f.HasTriedChange(address)
}

// FailedResults returns the results of a round that has failed.
func (f *State) FailedResults(t *engine.Task, address string) cty.Value {
	v := evaluate.NullResults(t, outcome.Failed)
	if t.Call != nil || !f.IsUntouched(address) || evaluate.ResultTypes(t)["changed"] != cty.Bool {
		return v
	}
	attrs := v.AsValueMap()
	attrs["changed"] = cty.False
	return cty.ObjectVal(attrs)
}

// unfinishedResults returns the results of a round whose end is not recorded.
func (f *State) unfinishedResults(t *engine.Task, address string) cty.Value {
	_, sent := f.traces[address]
	failed := slices.ContainsFunc(f.Attempts, func(a Attempt) bool { return evaluate.BelongsTo(a.Fail.Task, []string{address}) })
	if !sent && !failed && !f.HasBegun(address) {
		return evaluate.NullResults(t, outcome.Skipped)
	}
	return f.FailedResults(t, address)
}

// rememberTouchedLoops notes which of a failed phase's loops may have changed something.
func (f *State) rememberTouchedLoops(loops map[string][]string) {
	for task, keys := range loops {
		if f.mayHaveChanged(task) {
			f.touchedLoops[task] = keys
		}
	}
}

// UnreachedResults returns what the cleanup of a phase sees of a task that this attempt has not reached. A loop keeps
// its keys if an earlier attempt may have changed something, because a rescue takes a loop without rounds as proof that
// the run has changed nothing there. A restore would then start the old members beside the restored ones.
func (f *State) UnreachedResults(prefix string, t *engine.Task) cty.Value {
	if !t.Looping() {
		return evaluate.SkippedResults(t)
	}
	return evaluate.UniformResults(t, f.touchedLoops[prefix+"task."+t.Name], evaluate.NullResults(t, outcome.Skipped))
}

// OpenResults returns unknown results for a task. A loop has its keys if it has begun, or if an earlier attempt of it
// may have changed something.
func (f *State) OpenResults(prefix string, t *engine.Task) cty.Value {
	address := prefix + "task." + t.Name
	keys, hasBegun := f.Loops[address]
	if !hasBegun {
		keys = f.touchedLoops[address]
	}
	if len(keys) == 0 {
		return evaluate.UnknownTaskResults(t)
	}
	return evaluate.UniformResults(t, keys, evaluate.UnknownResults(t))
}

// RecordedResults returns the results of a round according to the run journal, whether or not the round has ended.
func (f *State) RecordedResults(t *engine.Task, address string) (cty.Value, error) {
	l, ok := f.Done[address]
	if !ok {
		return f.unfinishedResults(t, address), nil
	}
	return l.ResultsFor(t)
}

// ResultsFor returns the results of the line in the form that the task's type has now.
func (l DoneLine) ResultsFor(t *engine.Task) (cty.Value, error) {
	if !l.HasResults() {
		return evaluate.NullResults(t, l.Status), nil
	}
	v, err := l.Results.Decode()
	if err != nil {
		return cty.NilVal, outcome.Errorf(outcome.ErrState, "results of %s: %w", l.Task, err)
	}
	return ConvertDone(t, l, v)
}

// RestoreResults puts the recorded results of a task into s, without running anything.
func (f *State) RestoreResults(prefix string, t *engine.Task, s *engine.Scope) error {
	base := prefix + "task." + t.Name
	if !t.Looping() {
		v, err := f.RecordedResults(t, base)
		s.Tasks[t.Name] = v
		return err
	}
	keys, isReached := f.Loops[base]
	if !isReached {
		s.Tasks[t.Name] = f.UnreachedResults(prefix, t)
		return nil
	}
	results := map[string]cty.Value{}
	for _, k := range keys {
		v, err := f.RecordedResults(t, fmt.Sprintf("%s[%q]", base, k))
		if err != nil {
			return err
		}
		results[k] = v
	}
	s.Tasks[t.Name] = evaluate.LoopResults(t, keys, results)
	return nil
}

// ConvertDone is convertResults for the decoded results of a line. Those that it lacks are unknown, and not null: a
// playbook would take null for a key or a setting that does not exist.
func ConvertDone(t *engine.Task, l DoneLine, v cty.Value) (cty.Value, error) {
	v, err := convertResults(t, v)
	if err != nil || len(l.Results.Sensitive) == 0 {
		return v, err
	}
	attrs := v.AsValueMap()
	for _, name := range l.ListLost() {
		if lost, ok := attrs[name]; ok {
			attrs[name] = cty.UnknownVal(lost.Type())
		}
	}
	return evaluate.WithStatus(cty.ObjectVal(attrs), l.Status), nil
}

// convertResults returns recorded results in the form that the type has now. A result that
// was added in a later release than the run's is null: the run's playbook does not use it.
// A result of another type is an error.
func convertResults(t *engine.Task, v cty.Value) (cty.Value, error) {
	if t.Call != nil {
		return v, nil
	}
	attrs := map[string]cty.Value{}
	for name, ty := range t.Type.ResultType().AttributeTypes() {
		if !v.Type().HasAttribute(name) {
			attrs[name] = cty.NullVal(ty)
			continue
		}
		now, ok := extendValue(v.GetAttr(name), ty)
		if !ok {
			return cty.NilVal, outcome.Errorf(outcome.ErrDrift, "the run journal has result %q as %s, and this version of etcdplay has it as %s", name,
				v.GetAttr(name).Type().FriendlyName(), ty.FriendlyName())
		}
		attrs[name] = now
	}
	return cty.ObjectVal(attrs), nil
}

// extendValue returns a value with the type ty, whose objects may have more attributes: these
// are null. ok is false if the types differ in any other way.
func extendValue(v cty.Value, ty cty.Type) (extended cty.Value, ok bool) {
	have := v.Type()
	switch {
	case have.Equals(ty):
		return v, true
	case have.IsObjectType() && ty.IsObjectType():
		for name := range have.AttributeTypes() {
			if !ty.HasAttribute(name) {
				return v, false
			}
		}
	case !have.IsListType() || !ty.IsListType():
		return v, false
	}
	v, marks := v.Unmark()
	switch {
	case v.IsNull():
		return cty.NullVal(ty).WithMarks(marks), true
	case have.IsListType():
		elements := []cty.Value{}
		for _, e := range v.Elements() {
			e, ok := extendValue(e, ty.ElementType())
			if !ok {
				return v, false
			}
			elements = append(elements, e)
		}
		if len(elements) == 0 {
			return cty.ListValEmpty(ty.ElementType()).WithMarks(marks), true
		}
		return cty.ListVal(elements).WithMarks(marks), true
	}
	attrs := map[string]cty.Value{}
	for name, to := range ty.AttributeTypes() {
		attrs[name] = cty.NullVal(to)
		if have.HasAttribute(name) {
			if attrs[name], ok = extendValue(v.GetAttr(name), to); !ok {
				return v, false
			}
		}
	}
	return cty.ObjectVal(attrs).WithMarks(marks), true
}

// ListUnfinishedRounds returns the addresses of the rounds of a begun loop that are not done; nil for any other task.
func (f *State) ListUnfinishedRounds(task string) []string {
	rounds := lists.Map(f.Loops[task], func(key string) string { return fmt.Sprintf("%s[%q]", task, key) })
	return slices.DeleteFunc(rounds, f.IsDone)
}
