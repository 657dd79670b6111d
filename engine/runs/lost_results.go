package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A result is lost if the run journal lacks it: it is sensitive, or it is the output of a command whose end no process
// has seen. In a run, a lost result is an unknown value, so no expression can take it for empty or null.
//
// When the walk of a resume passes the finished task, it recovers the lost results that the rest of the run uses; see
// history.Recovery. What cannot be recovered stays unknown, and only a task that really evaluates it fails: the run may
// first have to start the cluster again, or to be aborted.

// rest returns what is left of the task's program. Its methods need runner.mu.
func (x *taskRun) rest() history.Rest {
	return history.Rest{Past: x.state, Program: x.runWalk.program, Prefix: x.prefix, Scope: x.scope}
}

func (x *taskRun) findUsers(results ...string) history.Users {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.rest().FindUsers(x.t, results)
}

func (x *taskRun) listWriters(results []string) []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.rest().ListWriters(x.t, results)
}

// maskSecrets has the secrets in the task's results removed from all later output.
func (x *taskRun) maskSecrets(results cty.Value) {
	x.scrub.AddResults(x.t.Type, evaluate.MarkWithheld(x.t, results))
	for _, text := range evaluate.ListInnerSecrets(x.t, results) {
		x.scrub.Add(text)
	}
}

// keepResults keeps the task's results for a walk that passes the task again.
func (x *taskRun) keepResults(results cty.Value) {
	x.maskSecrets(results)
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.results == nil {
		x.results = map[string]cty.Value{}
	}
	x.results[x.address] = results
}

// recoverResults returns the recorded results of a finished round, with the lost ones that can be had again.
func (x *taskRun) recoverResults(ctx context.Context, l history.DoneLine, recorded cty.Value) (cty.Value, error) {
	x.mu.Lock()
	recorded = fillUnknown(recorded, x.results[x.address])
	x.mu.Unlock()
	lost := evaluate.ListUnknown(recorded)
	x.maskSecrets(recorded) // so the scrubber learns the same names and paths as without the interruption
	if len(lost) == 0 {
		return recorded, nil
	}
	var now cty.Value
	var err error
	recovery := history.RecoveryOf(x.t, l)
	switch {
	case !x.t.Type.Recalls() && !x.findUsers(lost...).Exist():
	case recovery == history.ByReading:
		now = x.readLost(ctx, recorded)
	case recovery == history.ByPlanning:
		now = x.predictLost(ctx, l)
	case recovery == history.ByOutputs:
		now, err = x.evaluateLostOutputs(ctx, lost)
	case recovery == history.ByRunning:
		return x.runForLost(ctx, l, recorded)
	}
	if err != nil {
		return cty.NilVal, err
	}
	results := fillUnknown(recorded, now)
	if err := x.acceptNewValues(ctx, l, results); err != nil {
		return cty.NilVal, err
	}
	x.keepResults(results)
	return results, nil
}

// fillUnknown returns results with the values from now, which may be cty.NilVal, in the place of unknown ones.
func fillUnknown(results, now cty.Value) cty.Value {
	if now == cty.NilVal {
		return results
	}
	attrs := evaluate.Attributes(results)
	for _, name := range evaluate.ListUnknown(results) {
		if now.Type().HasAttribute(name) {
			attrs[name] = now.GetAttr(name)
		}
	}
	return cty.ObjectVal(attrs)
}

// readLost repeats a finished read. If that fails, it warns and returns cty.NilVal.
func (x *taskRun) readLost(ctx context.Context, recorded cty.Value) cty.Value {
	now, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
		if x.t.Type.Recalls() {
			return x.t.Type.Recall(ctx, look, x.plain, recorded)
		}
		if x.effect != engine.Read {
			return cty.NilVal, errors.New("the task was edited, and no longer only reads")
		}
		state, err := x.t.Type.Observe(ctx, look, x.plain)
		if err != nil {
			return cty.NilVal, err
		}
		results := x.t.Type.Report(x.plain, state)
		if x.hasUntil() {
			if err := x.checkUntil(results); err != nil {
				return cty.NilVal, err
			}
		}
		if _, ds := x.checkPostconditions(results); ds.HasErrors() {
			return cty.NilVal, errors.New("its postcondition no longer holds")
		}
		return results, nil
	})
	if err != nil {
		x.warnOfUnread(err)
	}
	return now
}

func (x *taskRun) warnOfUnread(err error) {
	x.warn(engine.Diagnostic{
		Severity: engine.Warning, Summary: "A sensitive result cannot be read again",
		Detail: fmt.Sprintf("The run journal does not keep the sensitive results of %s, and reading them again failed: %s. Tasks and outputs that use them will fail.",
			x.address, prose.OneLine(err.Error())),
	})
}

// predictLost plans a finished change again, which yields results such as the checksum of a file. It returns those
// that are proven to be the lost ones.
func (x *taskRun) predictLost(ctx context.Context, l history.DoneLine) cty.Value {
	predicted, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
		state, err := x.t.Type.Observe(ctx, look, x.plain)
		if err != nil {
			return cty.NilVal, err
		}
		_, results := x.planNow(state)
		return results, nil
	})
	if err != nil {
		x.warnOfUnread(err)
		return cty.NilVal
	}
	differing, unverified := l.CompareLost(predicted)
	proven := map[string]cty.Value{}
	for _, name := range lists.Without(l.ListLost(), slices.Concat(differing, unverified)...) {
		proven[name] = predicted.GetAttr(name)
		x.scrub.AddValue(proven[name].Mark(engine.Sensitive))
	}
	return cty.ObjectVal(proven)
}

// evaluateLostOutputs computes the lost outputs of a finished call that are still used, from the results of its tasks.
func (x *taskRun) evaluateLostOutputs(ctx context.Context, lost []string) (cty.Value, error) {
	x.host, x.scope, _, _ = evaluate.TargetHost(x.t, x.scope) // without the host, the outputs that need it stay unknown
	if err := x.bindArguments(); err != nil {
		return cty.NilVal, engine.Tag(err, errOtherPlaybook)
	}
	w, err := x.enterCall()
	if err != nil {
		return cty.NilVal, engine.Tag(err, errOtherPlaybook)
	}
	wanted := *w.program
	wanted.Outputs = lists.Filter(wanted.Outputs, func(o *engine.Output) bool {
		return slices.Contains(lost, o.Name) && x.findUsers(o.Name).Exist()
	})
	w.program = &wanted
	w.runsNothingAgain = !x.mayRunAgain() || len(x.findUsers(lost...).Due) == 0
	s := evaluate.NewScope(x.env.Identity)
	for _, ph := range wanted.Phases {
		p := w.newPhase(ph)
		for _, t := range p.allTasks() {
			if err := p.restoreResults(ctx, t, s); err != nil {
				return cty.NilVal, err
			}
		}
	}
	return w.evalCallResults(s)
}

// acceptNewValues asks the operator if a result that was read again has changed, and the run has written the old value.
func (x *taskRun) acceptNewValues(ctx context.Context, l history.DoneLine, results cty.Value) error {
	differing, unverified := l.CompareLost(results)
	if writers := x.listWriters(unverified); len(writers) > 0 && !x.t.Type.Recalls() {
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "A sensitive result cannot be compared",
			Detail: fmt.Sprintf("%s was read again, and the run journal has no checksum of its earlier results. Check that the value written by %s is still correct.",
				x.address, prose.List(writers)),
		})
	}
	writers := x.listWriters(differing)
	if len(writers) == 0 || x.aborting || !x.findUsers(differing...).Exist() {
		return nil
	}
	_, err := x.decide(ctx, "A sensitive result has changed", Question{
		Text: fmt.Sprintf("%s of %s has changed since the run stopped. The old value was written by %s, which will not run again if it has finished. "+
			"Use the new value for the remaining tasks?", prose.List(differing), x.address, prose.List(writers)),
		Typed: "use the new result of " + evaluate.WithoutKeys(x.address),
	})
	if err == nil {
		x.noteOutdated(writers)
	}
	return err
}

// noteOutdated notes tasks that have written a value which the operator has given up.
func (r *runner) noteOutdated(writers []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outdated = append(r.outdated, writers...)
}

// hasWrittenOutdated reports whether the interrupted task may have written a value which the operator has given up.
func (x *taskRun) hasWrittenOutdated() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return evaluate.BelongsTo(x.address, x.outdated)
}

// restoreResults puts the results that an earlier process has recorded for a task into s, and recovers lost ones.
func (p *runPhase) restoreResults(ctx context.Context, t *engine.Task, s *engine.Scope) error {
	address := p.prefix + "task." + t.Name
	p.mu.Lock()
	err := p.state.RestoreResults(p.prefix, t, s)
	keys := p.state.Loops[address]
	p.mu.Unlock()
	restored := s.Tasks[t.Name]
	if err != nil || restored.IsWhollyKnown() {
		return err
	}
	results := map[string]cty.Value{"": restored}
	if t.Looping() {
		results = restored.AsValueMap()
	}
	p.keepChoices(s)
	rounds, _, _ := evaluate.ResumedRounds(t, address, s, keys) // without rounds, the results stay unknown
	for _, r := range rounds {
		recorded, ok := results[r.Key]
		if !ok || recorded.IsWhollyKnown() {
			continue
		}
		x := p.newTaskRun(t, r.Address, engine.InPhase, r.Scope)
		l, _ := x.lastDone(r.Address)
		if results[r.Key], err = x.recoverResults(ctx, l, recorded); err != nil {
			return x.reportFailure(err)
		}
	}
	s.Tasks[t.Name] = results[""]
	if t.Looping() {
		s.Tasks[t.Name] = evaluate.LoopResults(t, keys, results)
	}
	return nil
}

// errLostResult is in the error of a task that cannot be evaluated.
var errLostResult = outcome.Errorf(ErrDrift, "a result is lost")

// explainUnknown returns the error of something that has no value, such as "its precondition". It names the lost
// results that the expressions use.
func (w *runWalk) explainUnknown(what string, es ...engine.Expr) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var used, ofCallers []string
	for _, address := range slices.Sorted(maps.Keys(w.results)) {
		for _, name := range evaluate.ListUnknown(w.results[address]) {
			uses := func(e engine.Expr) bool { return evaluate.ExprUses(e, evaluate.TaskName(address), []string{name}) }
			if CallPath(address) != w.prefix {
				ofCallers = append(ofCallers, address+"."+name)
			} else if slices.ContainsFunc(es, uses) {
				used = append(used, address+"."+name)
			}
		}
	}
	if len(used) == 0 {
		used = ofCallers
	}
	if len(used) == 0 {
		return fmt.Errorf("%s is null", what)
	}
	return outcome.Errorf(errLostResult, "%s needs %s, which the run journal does not keep. A resume repeats a read, and offers to run a command again. "+
		"For any other result, abort this run and start a new one", what, prose.List(used))
}
