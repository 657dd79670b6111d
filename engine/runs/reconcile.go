package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// Why resuming is safe. A task without a line in the journal was not begun, because its
// intent is on disk before its first byte is sent. A task with a done line is complete,
// because done is written after the result was verified. For a task with an intent alone,
// the journal cannot know, so the live system decides: Settle, with the state that was
// observed before the change, finds out whether it took effect. Every task after that
// observes, guards and verifies again. The next process reads a journal in the same way,
// so it does not matter where, or how often, a process dies.

var (
	// errAborted ends the walk of an Abort where the run had stopped.
	errAborted = errors.New("aborted")

	// errLeft ends the walk of an Abort at a task whose effect is not known. Then the
	// phase's rescue is not run: without that knowledge it could do harm.
	errLeft = fmt.Errorf("%w: %w", errAborted, ErrUnknownEffect)

	// errOtherPlaybook says that the journal does not match the playbook. Then rescue is
	// not run: it may have changed too.
	errOtherPlaybook = errorf(ErrDrift, "the playbook has changed since the run was begun")

	// errConflict says that somebody else changed what an open task was changing.
	errConflict = errorf(ErrDrift, "somebody else changed the same thing")
)

// takeRecorded takes the task's results from the journal. again is true if they have to be
// read again, because they are volatile or were not recorded, and a later task needs them.
func (x *taskRun) takeRecorded(l doneLine) (v cty.Value, again bool, err error) {
	if l.Type != x.t.Type.Name {
		return cty.NilVal, false, errorf(errOtherPlaybook, "the playbook has changed since the run was begun: then the task was of type %s", l.Type)
	}
	if err := x.checkArguments(); err != nil {
		return cty.NilVal, false, err
	}
	v, err = l.Results.Decode()
	if err != nil {
		return cty.NilVal, false, errorf(ErrState, "results of %s: %w", x.address, err)
	}
	if l.Status != OK {
		return nullResults(x.t, l.Status), false, nil
	}
	if v, err = convertResults(x.t, v); err != nil {
		return cty.NilVal, false, err
	}
	withheld := len(l.Results.Sensitive) > 0
	if (x.t.Type.Volatile || withheld) && x.runWalk.isStillNeeded(x.t, x.past) {
		if x.t.Type.Effect == engine.Read {
			return cty.NilVal, true, nil
		}
		if withheld {
			return cty.NilVal, false, errorf(ErrDrift, "a later task needs a sensitive result of this one, and the journal does not keep sensitive values; begin a new run")
		}
	}
	x.how, x.host, x.effect = Recorded, l.Host, l.Effect
	if !x.firstReport() {
		return v, false, nil
	}
	x.emit(x.newEvent(TaskEnd, func(e *Event) {
		e.Status, e.How, e.Changed, e.Elapsed = OK, Recorded, l.Changed, l.Elapsed
	}))
	return v, false, nil
}

// checkArguments compares the arguments of a finished change with those that it has now,
// if the playbook or the inventory was edited since. They must be equal, because the change
// is already made, unless checkEffects makes it again with its new arguments. An abort only
// needs the results, and has to be possible whatever was edited.
func (x *taskRun) checkArguments() error {
	l, ok := x.past.args[x.address]
	if !x.changesAccepted && !x.inventoryChanged || x.aborting || x.inHook() || !ok || len(l.Sensitive) > 0 {
		return nil
	}
	before, err := l.Decode()
	if err != nil {
		return errorf(ErrState, "arguments of %s: %w", x.address, err)
	}
	_, s, _, ds := targetHost(x.t, x.scope)
	if ds.HasErrors() {
		return engine.Tag(ds, errOtherPlaybook)
	}
	now, ds := x.t.Args.Bind(s)
	if ds.HasErrors() {
		return engine.Tag(ds, errOtherPlaybook)
	}
	names := differingAttributes(before, now)
	switch {
	case len(names) == 0:
		return nil
	case x.changesAccepted:
		return errorf(errOtherPlaybook, "the playbook has changed since the run was begun: the task was run with %s = %s, and the playbook now has %s", names[0],
			x.scrub.format(before.GetAttr(names[0])), x.scrub.format(now.GetAttr(names[0])))
	case x.isMadeAgain():
		return nil
	}
	return errorf(errOtherPlaybook, "the inventory has changed since the run was begun: the task was run with %s = %s, which would now be %s; close this run with etcdplay abort, and begin a new one", names[0],
		x.scrub.format(before.GetAttr(names[0])), x.scrub.format(now.GetAttr(names[0])))
}

// isMadeAgain reports whether checkEffects compares the finished change with the present
// arguments before the run does anything new on its host: see the comment in
// lost_effects.go.
func (x *taskRun) isMadeAgain() bool {
	if x.place != engine.InPhase || x.past.phases[x.key].State != phaseBegun || !x.t.Type.Lasting() || x.past.done[x.address].Host == "" {
		return false
	}
	after := x.ph.Tasks[slices.Index(x.ph.Tasks, x.t)+1:]
	return !slices.ContainsFunc(after, func(t *engine.Task) bool {
		return !t.Type.Lasting() && t.Type.Effect != engine.Read && x.past.hasBegun(x.prefix+"task."+t.Name)
	})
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
			return cty.NilVal, errorf(ErrDrift, "the journal has result %q as %s, and this version of etcdplay has it as %s", name,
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

// isStillNeeded reports whether a task that is not finished, or an output, refers
// to t.
func (w *runWalk) isStillNeeded(t *engine.Task, f *journalState) bool {
	for i, ph := range w.program.Phases {
		state := f.phases[fmt.Sprintf("%sphase[%d]", w.prefix, i)].State
		if state == phaseSkipped || state == phaseOK {
			continue
		}
		for _, other := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			if !f.isDone(w.prefix+"task."+other.Name) && taskRefersTo(other, t.Name) {
				return true
			}
		}
		if state == "" && exprRefersTo(ph.When, t.Name) {
			return true
		}
	}
	return slices.ContainsFunc(w.program.Outputs, func(o *engine.Output) bool { return exprRefersTo(o.Value, t.Name) })
}

// taskRefersTo reports whether any expression of the task refers to the other.
func taskRefersTo(t *engine.Task, name string) bool {
	es := []engine.Expr{t.On, t.OnEach, t.Parallel, t.ForEach, t.When, t.Become, t.Timeout}
	if t.Retry != nil {
		es = append(es, t.Retry.Attempts, t.Retry.Interval, t.Retry.Backoff, t.Retry.MaxInterval, t.Retry.Until)
	}
	for _, c := range slices.Concat(t.Pre, t.Post) {
		es = append(es, c.Condition, c.Message)
	}
	if t.Args != nil {
		for _, a := range t.Type.Args {
			es = append(es, t.Args.Expr(a.Name))
		}
	}
	return slices.ContainsFunc(es, func(e engine.Expr) bool { return exprRefersTo(e, name) })
}

func exprRefersTo(e engine.Expr, name string) bool {
	return e != nil && slices.Contains(e.Tasks(), name)
}

// readAgain repeats a finished read.
func (x *taskRun) readAgain(ctx context.Context) (cty.Value, error) {
	host, s, known, ds := targetHost(x.t, x.scope)
	x.host, x.scope = host, s
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	if !known {
		return cty.NilVal, errors.New("the host to run on is null")
	}
	if err := x.bindArguments(); err != nil {
		return cty.NilVal, err
	}
	limit, ds := durationOf(x.t.Timeout, x.scope, x.t.Type.Timeout)
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	h, err := x.connectHost(ctx)
	if err != nil {
		return cty.NilVal, err
	}
	look := x.readOnlyLook(h)
	if !x.closes() { // what it reads may be the effect of a task before it
		if err := x.checkEffects(ctx, look); err != nil {
			return cty.NilVal, err
		}
	}
	x.emitStart(engine.Planned{})
	state, err := x.t.Type.Observe(ctx, look, x.plain)
	if err != nil {
		return cty.NilVal, fmt.Errorf("reading it again, because a later task needs it: %w", err)
	}
	v := x.t.Type.Report(x.plain, state)
	x.scrub.AddValue(v)
	x.emitDone(nil, nil)
	return withStatus(v, OK), nil
}

// restoreResults puts the recorded results of a task into s, without running anything.
func (p *runPhase) restoreResults(t *engine.Task, s *engine.Scope) error {
	base := p.prefix + "task." + t.Name
	one := func(address string) (cty.Value, error) {
		l, ok := p.past.done[address]
		if !ok {
			return p.past.unfinishedResults(t, address), nil
		}
		if l.Status != OK {
			return nullResults(t, l.Status), nil
		}
		v, err := l.Results.Decode()
		if err != nil {
			return cty.NilVal, errorf(ErrState, "results of %s: %w", address, err)
		}
		return convertResults(t, v)
	}
	if !t.Looping() {
		v, err := one(base)
		s.Tasks[t.Name] = v
		return err
	}
	results := map[string]cty.Value{}
	keys := p.past.loops[base]
	for _, k := range keys {
		v, err := one(fmt.Sprintf("%s[%q]", base, k))
		if err != nil {
			return err
		}
		results[k] = v
	}
	s.Tasks[t.Name] = loopResults(t, keys, results)
	return nil
}

// settleOpen finds out whether a change took effect that an earlier process began and did
// not end. settled is true if it did; v is then its results. If it did not, or only in
// part, the task runs as if for the first time.
func (x *taskRun) settleOpen(ctx context.Context, look engine.Look, l intentLine) (v cty.Value, settled bool, err error) {
	x.emitStart(engine.Planned{Needed: true, Summary: "checks whether the interrupted run has done it"})
	args, err := x.intendedArguments(l)
	if err != nil {
		return cty.NilVal, false, err
	}
	state, err := x.t.Type.State(l.State)
	if err != nil {
		return cty.NilVal, false, engine.Tag(err, ErrState)
	}
	if !x.t.Type.Settles() {
		return cty.NilVal, false, x.failOpen(ctx)
	}
	sctx, cancel := context.WithTimeout(ctx, settleTimeout(x.t.Type))
	defer cancel()
	found, results, err := x.t.Type.Settle(sctx, look, args, state)
	if errors.Is(err, engine.ErrBlind) {
		return cty.NilVal, false, x.failOpen(ctx)
	}
	if err != nil {
		return cty.NilVal, false, fmt.Errorf("%w: it could not be checked: %w", ErrUnknownEffect, err)
	}
	switch found {
	case engine.Conflict:
		if x.closes() && x.place == engine.InPhase {
			return cty.NilVal, false, errLeft
		}
		return cty.NilVal, false, errConflict
	case engine.Done:
		x.clearOpen()
		x.how, x.changed = Reconciled, true
		plain, _ := results.UnmarkDeep()
		if err := x.t.Type.Verify(ctx, look, args, plain); err != nil {
			return cty.NilVal, false, fmt.Errorf("the interrupted run made the change, but its result could not be verified: %w", err)
		}
		return results, true, nil
	}
	effect := effectNone
	if found == engine.Partial {
		effect = effectPartial
	}
	if err := x.recordFailure(effect, errors.New("interrupted"), nil); err != nil {
		return cty.NilVal, false, err
	}
	x.clearOpen()
	return cty.NilVal, false, nil
}

// hasBegun reports whether an earlier process began the task or one of a playbook that it calls.
func (r *runner) hasBegun(address string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.past.hasBegun(address)
}

// openIntent returns the intent of a task that an earlier process began and that is not
// settled yet. The task of a hook is not settled, but run again.
func (x *taskRun) openIntent() (intentLine, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	l, ok := x.past.open[x.address]
	return l, ok && !x.inHook()
}

// clearOpen notes that the task is settled.
func (x *taskRun) clearOpen() {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.past.open, x.address)
}

// intendedArguments returns the arguments of the intent. They must be equal to those of the
// task now. Sensitive ones, which the journal does not keep, are taken from the task.
func (x *taskRun) intendedArguments(l intentLine) (cty.Value, error) {
	if l.Type != x.t.Type.Name || l.Host != x.host {
		return cty.NilVal, errorf(ErrDrift, "the playbook has changed since the run was begun: the task was begun as a %s on %q", l.Type, l.Host)
	}
	args, err := l.Args.Decode()
	if err != nil {
		return cty.NilVal, errorf(ErrState, "arguments of %s: %w", x.address, err)
	}
	if len(l.Args.Sensitive) > 0 {
		return x.plain, nil
	}
	if names := differingAttributes(args, x.plain); len(names) > 0 {
		return cty.NilVal, errorf(ErrDrift, "the task was begun with %s = %s, and now it is %s", names[0],
			x.scrub.format(args.GetAttr(names[0])), x.scrub.format(x.args.GetAttr(names[0])))
	}
	attrs := x.plain.AsValueMap() // also arguments that came with a later release than the run's
	maps.Copy(attrs, args.AsValueMap())
	return cty.ObjectVal(attrs), nil
}

// failOpen decides on a task if it cannot be seen whether it took effect. An abort leaves
// it as it is; else the operator is asked.
func (x *taskRun) failOpen(ctx context.Context) error {
	if x.closes() && x.place == engine.InPhase {
		return errLeft
	}
	return x.askToRepeat(ctx)
}

// askToRepeat asks the operator whether to run a task again whose effect cannot be seen.
func (x *taskRun) askToRepeat(ctx context.Context) error {
	question := fmt.Sprintf("%s was started, but its result was not recorded and cannot be checked. Run it again?", x.address)
	a, err := x.askOperator(ctx, x.address+" again", Question{Address: x.address, Text: question, Repeats: true})
	if errors.Is(err, ErrState) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: its result was not recorded and cannot be checked: %w", ErrUnknownEffect, err)
	}
	if !a.Yes {
		return fmt.Errorf("%w: its result was not recorded and cannot be checked, and the operator does not want to run it again", ErrUnknownEffect)
	}
	return nil
}
