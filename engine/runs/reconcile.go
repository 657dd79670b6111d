package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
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
	errOtherPlaybook = outcome.Errorf(ErrDrift, "the playbook has changed since the run was started")

	// errConflict says that somebody else changed what an open task was changing.
	errConflict = outcome.Errorf(ErrDrift, "somebody else changed the same thing")
)

// checkRecorded returns the line of a finished round, if it fits the task.
func (x *taskRun) checkRecorded() (history.DoneLine, error) {
	l, _ := x.lastDone(x.address)
	if l.Type != x.t.Type.Name {
		return l, outcome.Errorf(errOtherPlaybook, "the playbook has changed since the run was started: the task used to be of type %s", l.Type)
	}
	return l, x.checkArguments()
}

// takeRecorded takes the results of a finished round from the journal.
func (x *taskRun) takeRecorded(ctx context.Context) (cty.Value, error) {
	l, err := x.checkRecorded()
	if err != nil {
		return cty.NilVal, err
	}
	v, err := l.ResultsFor(x.t)
	if err != nil || !l.HasResults() {
		return v, err
	}
	v, err = x.recoverResults(ctx, l, v)
	if err != nil || x.runsAgain {
		return v, err
	}
	x.how, x.host, x.effect = Recorded, l.Host, l.Effect
	if !x.firstReport() {
		return v, nil
	}
	x.emit(x.newEvent(TaskEnd, func(e *Event) {
		e.Status, e.How, e.Changed, e.Elapsed = OK, Recorded, l.Changed, l.Elapsed
		if l.How == Ignored {
			e.Status, e.How, e.Message = Failed, Ignored, l.Message
		}
	}))
	return v, nil
}

// checkArguments returns an error if an edit of the playbook or the inventory concerns a change that was sent.
func (x *taskRun) checkArguments() error {
	err := decide(x.runWalk, func(w next.Walk) next.Decision { return w.Arguments(x.t, x.address, x.scope, x.format) }).Err()
	if err != nil {
		return engine.Tag(err, errOtherPlaybook)
	}
	return nil
}

// readWith calls read with the host, the arguments and the timeout of a finished read, and returns its results.
func (x *taskRun) readWith(ctx context.Context, read func(context.Context, engine.Look) (cty.Value, error)) (_ cty.Value, err error) {
	defer evaluate.OnPanic(x.t, x.address, func(d engine.Diagnostic) { err = engine.Diagnostics{d} })
	host, s, known, ds := evaluate.TargetHost(x.t, x.scope)
	x.host, x.scope = host, s
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	if !known {
		return cty.NilVal, x.explainUnknown("the host to run on", x.t.On, x.t.OnEach)
	}
	if err := x.bindArguments(); err != nil {
		return cty.NilVal, err
	}
	limit, ds := evaluate.Duration(x.t.Timeout, x.scope, x.t.Type.Timeout)
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	h, err := x.connectHost(ctx)
	if err != nil {
		return cty.NilVal, err
	}
	v, err := read(ctx, x.readOnlyLook(h))
	if err != nil {
		return cty.NilVal, redact.Error(x.scrub, x.t.Type, err)
	}
	x.maskSecrets(v)
	return evaluate.WithStatus(v, OK), nil
}

// readAgain repeats a finished read.
func (x *taskRun) readAgain(ctx context.Context) (cty.Value, error) {
	if _, err := x.checkRecorded(); err != nil {
		return cty.NilVal, err
	}
	v, err := x.readWith(ctx, func(ctx context.Context, look engine.Look) (cty.Value, error) {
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
		return x.t.Type.Report(x.plain, state), nil
	})
	if err != nil {
		return cty.NilVal, err
	}
	stored, err := x.encodeResults(v)
	if err != nil {
		return cty.NilVal, err
	}
	if err := x.record(history.ReadingLine{T: "reading", Task: x.address, Results: stored, At: x.env.now()}); err != nil {
		return cty.NilVal, err
	}
	x.emitDone(nil, nil)
	return v, nil
}

// settleOpen finds out whether a change took effect that an earlier process began and did
// not end. settled is true if it did; v is then its results. If it did not, or only in
// part, the task runs as if for the first time.
func (x *taskRun) settleOpen(ctx context.Context, look engine.Look, l history.IntentLine) (v cty.Value, settled bool, err error) {
	x.emitStart(engine.Planned{Needed: true, Summary: "checks whether the interrupted run has done it"})
	args, err := x.intendedArguments(l)
	if err != nil {
		return cty.NilVal, false, err
	}
	state, err := x.t.Type.State(redact.RestoreState(x.scrub, l.State))
	if err != nil {
		return cty.NilVal, false, engine.Tag(err, ErrState)
	}
	if !x.t.Type.Settles() {
		return x.failOpen(ctx, l)
	}
	sctx, cancel := context.WithTimeout(ctx, settleTimeout(x.t.Type))
	defer cancel()
	look.Resumes = true
	found, results, err := x.t.Type.Settle(sctx, look, args, state)
	if errors.Is(err, engine.ErrBlind) {
		return x.failOpen(ctx, l)
	}
	if err != nil {
		return cty.NilVal, false, fmt.Errorf("%w: it could not be checked: %w", ErrUnknownEffect, err)
	}
	if found == engine.Conflict && x.hasWrittenOutdated() {
		found = engine.Partial // what it finds is its own work with the old value
	}
	mayRepeat := found != engine.Done && !x.closes()
	if mayRepeat && x.forbidsRepetition(l) {
		return x.failOpen(ctx, l)
	}
	switch found {
	case engine.Conflict:
		if x.closes() && x.place == engine.InPhase {
			return cty.NilVal, false, errLeft
		}
		return cty.NilVal, false, errConflict
	case engine.Done:
		x.isSettled = true
		x.how, x.changed = Reconciled, true
		plain, _ := results.UnmarkDeep()
		if err := x.t.Type.Verify(ctx, look, args, plain); err != nil {
			return cty.NilVal, false, fmt.Errorf("the interrupted run made the change, but its result could not be verified: %w", err)
		}
		return results, true, nil
	}
	effect := history.EffectNone
	if found == engine.Partial {
		effect = history.EffectPartial
	}
	return cty.NilVal, false, x.recordFailure(effect, errors.New("interrupted"), nil)
}

// openIntent returns the intent of a task that an earlier process began and that is not
// settled yet. The task of a hook is not settled, but run again, unless it forbids that.
func (x *taskRun) openIntent() (history.IntentLine, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	l, ok := x.state.LeftOpen(x.address)
	return l, ok && !x.isSettled && (!x.inHook() || x.forbidsRepetition(l))
}

// intendedArguments returns the arguments of the intent. They must be equal to those of the
// task now. Sensitive ones, which the journal does not keep, are taken from the task.
func (x *taskRun) intendedArguments(l history.IntentLine) (cty.Value, error) {
	if l.Type != x.t.Type.Name || l.Host != x.host {
		return cty.NilVal, outcome.Errorf(ErrDrift, "the playbook has changed since the run was started: the task was started as a %s on %q", l.Type, l.Host)
	}
	args, err := l.Args.Decode()
	if err != nil {
		return cty.NilVal, outcome.Errorf(ErrState, "arguments of %s: %w", x.address, err)
	}
	if len(l.Args.Sensitive) > 0 {
		return x.plain, nil
	}
	if names := evaluate.DifferingAttributes(args, x.plain); len(names) > 0 {
		err := outcome.Errorf(ErrDrift, "the task was started with %s = %s, and now it is %s", names[0],
			x.format(args.GetAttr(names[0])), x.format(x.args.GetAttr(names[0])))
		return cty.NilVal, engine.Tag(err, engine.ErrNeedsAbort)
	}
	attrs := x.plain.AsValueMap() // also arguments that came with a later release than the run's
	maps.Copy(attrs, args.AsValueMap())
	return cty.ObjectVal(attrs), nil
}
