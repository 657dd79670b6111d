package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// retryPolicy is a task's retry block, evaluated.
type retryPolicy struct {
	most                  int
	interval, maxInterval time.Duration
	backoff               float64
}

// usualWait is for a task that waits, and has no retry block. Only its timeout ends it. It observes again before
// the wait has become half as long again.
var usualWait = retryPolicy{most: math.MaxInt, interval: 20 * time.Millisecond, backoff: 1.25, maxInterval: time.Second}

func (x *taskRun) retryPolicy() (retryPolicy, engine.Diagnostics) {
	a := retryPolicy{most: 1}
	b := x.t.Retry
	switch {
	case b == nil && x.t.Type.Waits(x.plain):
		return usualWait, nil
	case b == nil:
		return a, nil
	}
	n, all := evaluate.Number(b.Attempts, x.scope, 1)
	a.most = max(1, int(n))
	var ds engine.Diagnostics
	a.interval, ds = evaluate.Duration(b.Interval, x.scope, time.Second)
	all = append(all, ds...)
	a.maxInterval, ds = evaluate.Duration(b.MaxInterval, x.scope, 24*time.Hour)
	all = append(all, ds...)
	a.backoff, ds = evaluate.Number(b.Backoff, x.scope, 1)
	return a, append(all, ds...)
}

// errNotYet says that until does not hold yet.
var errNotYet = errors.New("the retry condition is not true yet")

// runAttempts makes attempts until one succeeds, none is left, or another one would be
// wrong. After the operator has stopped the run, no further attempt is made.
func (x *taskRun) runAttempts(ctx context.Context) (cty.Value, error) {
	a, ds := x.retryPolicy()
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	wait := a.interval
	var moved func(*world.World) // by an attempt after which until did not hold yet
	var last error               // of the attempt before
	for x.attempt = 1; ; x.attempt++ {
		v, advance, err := x.attemptOnce(ctx)
		err = redact.Error(x.scrub, x.t.Type, err)
		if err == nil && x.hasMissedAnswer() {
			v, err = x.withoutAnswer(ctx)
			if x.runsAgain {
				continue
			}
		}
		waits := x.t.Type.Waits(x.plain)
		if err == nil && waits {
			if err = x.t.Type.Await(x.plain, v); err != nil && !errors.Is(err, engine.ErrStop) {
				err = &notYetError{err, cmp.Or(listProblems(v), err.Error())}
			}
		}
		if waits && errors.Is(err, engine.ErrStop) {
			return cty.NilVal, err
		}
		if err == nil && x.hasUntil() && !x.isUntilLost(v) {
			err = x.checkUntil(v)
		}
		if advance != nil {
			moved = advance
		}
		switch {
		case err == nil:
			x.changed = x.changed || moved != nil
			return x.finishTask(v, moved)
		case last != nil && x.effect == engine.Read && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return cty.NilVal, last // this attempt was only cut short
		case !mayRetry(ctx, err) || x.attempt >= a.most:
			return cty.NilVal, err
		case x.stopping():
			return cty.NilVal, fmt.Errorf("%w: %w", ErrInterrupted, err)
		}
		x.say(describeRetry(err, x.attempt, a.most, wait))
		if werr := x.waitUnlessStopped(ctx, wait); werr != nil {
			return cty.NilVal, engine.Tag(err, werr)
		}
		last = err
		wait = min(time.Duration(float64(wait)*a.backoff), a.maxInterval)
	}
}

// notYetError says that a task goes on waiting, with the problems that the results list, if they do.
type notYetError struct {
	error
	problems string
}

func (e *notYetError) Unwrap() error { return e.error }

// describeRetry says why there is another attempt. What is waited for comes first, because a
// terminal may show only the beginning.
func describeRetry(err error, attempt, most int, wait time.Duration) string {
	count := fmt.Sprintf("attempt %d", attempt)
	if most < usualWait.most {
		count += fmt.Sprintf(" of %d", most)
	}
	if e, ok := errors.AsType[*notYetError](err); ok && e.problems != "" {
		return fmt.Sprintf("waiting: %s (%s, next one in %s)", prose.OneLine(e.problems), count, wait.Round(time.Millisecond))
	}
	return fmt.Sprintf("%s failed: %s; next one in %s", count, prose.OneLine(err.Error()), wait.Round(time.Millisecond))
}

// listProblems returns the result "problems", which says what is wrong; "" if the task type
// has none.
func listProblems(results cty.Value) string {
	if !results.Type().IsObjectType() || !results.Type().HasAttribute("problems") {
		return ""
	}
	list, _ := results.GetAttr("problems").UnmarkDeep()
	if !list.IsWhollyKnown() || list.IsNull() || !list.CanIterateElements() {
		return ""
	}
	var all []string
	for _, p := range list.Elements() {
		if p.Type() == cty.String && !p.IsNull() {
			all = append(all, p.AsString())
		}
	}
	return strings.Join(all, "; ")
}

// isUntilLost reports whether the task has a retry condition that cannot be judged, because the results are not the
// answer of its command.
func (x *taskRun) isUntilLost(results cty.Value) bool {
	return x.hasUntil() && !results.IsWhollyKnown() && x.checkUntil(results) != nil
}

func (x *taskRun) hasUntil() bool { return x.t.Retry != nil && x.t.Retry.Until != nil }

func (x *taskRun) checkUntil(results cty.Value) error {
	x.maskSecrets(results) // the error may quote them
	self := evaluate.WithStatus(results, OK)
	v, ds := x.t.Retry.Until.Eval(x.scope.With(func(s *engine.Scope) { s.Self = self }))
	if ds.HasErrors() {
		return ds
	}
	if b, known := evaluate.Bool(v); !known || !b {
		return x.untilError(self)
	}
	return nil
}

// untilError is errNotYet with the message of the first postcondition that does not
// hold, which says what is wrong.
func (x *taskRun) untilError(self cty.Value) error {
	_, ds := x.checkPostconditions(self)
	err := errNotYet
	if ds.HasErrors() {
		err = fmt.Errorf("%w: %s", errNotYet, prose.OneLine(ds[0].Detail))
	}
	return &notYetError{err, listProblems(self)}
}

// waitUnlessStopped waits for d. It returns an error at once if the operator stops the run.
func (x *taskRun) waitUnlessStopped(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-x.stopped():
		return ErrInterrupted
	case <-ctx.Done():
		return ctx.Err()
	}
}

// mayRetry reports whether a further attempt may help and cannot harm.
func mayRetry(ctx context.Context, err error) bool {
	if ExitCode(err) == ExitLocked || isHooksDue(err) {
		return false
	}
	if ctx.Err() != nil || outcome.StatusOf(err) != Failed {
		return false
	}
	for _, final := range []error{ErrState, errAborted, errGone, errAnotherRun, engine.ErrOthers} {
		if errors.Is(err, final) {
			return false
		}
	}
	_, hasFindings := errors.AsType[engine.Diagnostics](err)
	return !hasFindings
}
