package history

import (
	"bytes"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// When a phase begins again, each of its tasks that does not stay done observes again. If it finds its own earlier change
// still in place, it reports that change, and the tasks that depend on it run as they would have without the failure.

// rememberChanges notes the changes that these tasks have made, including those whose check failed afterwards.
func (f *State) rememberChanges(tasks []string) {
	for _, a := range f.Attempts {
		hasChanged := (a.Done != nil && a.Done.Changed) || a.Fail.Effect == EffectThere
		if hasChanged && evaluate.BelongsTo(a.intent.Task, tasks) {
			f.earlier[a.intent.Task] = a
		}
	}
}

// Repeat is a round of a task that has observed its state, in a plan or in a run.
type Repeat struct {
	Task          *engine.Task
	Address, Host string
	Args          cty.Value // without marks
	State         engine.State
	// FollowsCleanup says that this process makes changes to finish a cleanup before the round.
	FollowsCleanup bool
}

// findEarlier returns the change that the round has made before its phase began again, with the same arguments.
func (f *State) findEarlier(r Repeat) (Attempt, bool) {
	a, found := f.earlier[r.Address]
	isSameTask := found && a.intent.Type == r.Task.Type.Name && a.intent.Host == r.Host
	if !isSameTask {
		return Attempt{}, false
	}
	if len(a.intent.Args.Sensitive) > 0 { // they are not recorded, so only the observed state decides
		return a, true
	}
	args, err := a.intent.Args.Decode()
	return a, err == nil && len(evaluate.DifferingAttributes(args, r.Args)) == 0
}

// FindEarlierIntent returns the intent of an unfinished round that has already taken effect, with any arguments: its
// phase begins again, or its check has failed after the change in an earlier process.
func (f *State) FindEarlierIntent(address string) (IntentLine, bool) {
	if a, found := f.earlier[address]; found {
		return a.intent, true
	}
	for _, a := range slices.Backward(f.Attempts) {
		isOwnRetry := a.process == f.ProcessCount
		if a.intent.Task == address && !isOwnRetry {
			return a.intent, a.Fail.Effect == EffectThere
		}
	}
	return IntentLine{}, false
}

// FindRemaining returns the plan and the results of a round whose earlier change is still in place and cannot be
// made twice; false for any other round.
func (f *State) FindRemaining(r Repeat) (engine.Planned, cty.Value, bool) {
	a, found := f.findEarlier(r)
	if !found {
		return engine.Planned{}, cty.NilVal, false
	}
	before, err := r.Task.Type.State(a.intent.State)
	if err != nil { // then the task's guard decides, as for a first attempt
		return engine.Planned{}, cty.NilVal, false
	}
	wasRescued := r.FollowsCleanup || f.MayHaveUndone(r.Address, r.Host)
	results, remains := r.Task.Type.Remains(r.Args, before, r.State, wasRescued || f.mayBePreparedAgain(r, a))
	return engine.Planned{Summary: "already done by this run"}, results, remains
}

// mayBePreparedAgain reports whether a repeated change before the round names one of its paths, as one that writes the
// source of a move does. Like a rescue, that change may have given the round new work.
func (f *State) mayBePreparedAgain(r Repeat, earlier Attempt) bool {
	paths := evaluate.TextsOfKind(r.Task.Type, r.Args, engine.AbsPath)
	for _, other := range f.earlier {
		precedes := other.intent.Host == r.Host && f.findFirstAttempt(other) < f.findFirstAttempt(earlier)
		isNamed := func(path string) bool { return bytes.Contains(other.intent.Args.Value, []byte(path)) }
		if precedes && slices.ContainsFunc(paths, isNamed) {
			return true
		}
	}
	return false
}

// findFirstAttempt returns the index of the first attempt at the same round.
func (f *State) findFirstAttempt(a Attempt) int {
	return slices.IndexFunc(f.Attempts, func(other Attempt) bool { return other.intent.Task == a.intent.Task })
}

// WithEarlierChange completes the results of a round that has nothing to do. If that is due to its own earlier
// change, the result changed is true, and a command has the output that it had then.
func (f *State) WithEarlierChange(r Repeat, results cty.Value) cty.Value {
	a, found := f.findEarlier(r)
	if !found {
		return results
	}
	attrs := evaluate.Attributes(results)
	if recorded, ok := a.decodeResults(r.Task); ok && r.Task.Type.Opaque {
		for name := range attrs {
			attrs[name] = recorded.GetAttr(name)
		}
	}
	return evaluate.WithChanged(cty.ObjectVal(attrs), true)
}

// decodeResults returns false unless the run journal has all results of the attempt.
func (a *Attempt) decodeResults(t *engine.Task) (cty.Value, bool) {
	if a.Done == nil || len(a.Done.Results.Sensitive) > 0 {
		return cty.NilVal, false
	}
	v, err := a.Done.Results.Decode()
	if err == nil {
		v, err = ConvertDone(t, *a.Done, v)
	}
	return v, err == nil
}
