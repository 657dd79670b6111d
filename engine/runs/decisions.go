package runs

import (
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/next"
)

// This file connects the runner with package next, which decides what a run does next.

// position returns the walk as the decisions see it. Its methods that read the state need runner.mu; see decide.
func (w *runWalk) position() next.Walk {
	return next.Walk{
		State: w.state, Program: w.program, Prefix: w.prefix, Aborts: w.aborting, InWayBack: w.back != nil,
		Caller: w.caller, Edits: w.edits,
	}
}

// closes reports whether the walk ends where the run had stopped.
func (w *runWalk) closes() bool { return w.position().Closes() }

// decide returns the answer to a question about the walk's present position.
func decide[T any](w *runWalk, question func(next.Walk) T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return question(w.position())
}

// keepChoices prepares s for the next task. No round that shares s may be running.
func (w *runWalk) keepChoices(s *engine.Scope) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.position().KeepChoices(s)
}

// checkConditions returns the refusal of a condition that could concern another host than before. No change has failed,
// so no cleanup follows.
func (w *runWalk) checkConditions(question func(next.Walk) next.Decision) error {
	return engine.Tag(decide(w, question).Err(), errPaused)
}

// causeOf classifies the error with which a walk has stopped. An error may have several tags; the most restrictive counts.
func (r *runner) causeOf(ctx context.Context, err error) next.Cause {
	isInterrupted := errors.Is(err, ErrInterrupted)
	isUnknown := errors.Is(err, ErrUnknownEffect)
	hasDrifted := errors.Is(err, errOtherPlaybook) || driftFindings(err) != nil
	isMismatch := hasDrifted || errors.Is(err, errConflict) || errors.Is(err, errPaused)
	switch {
	case r.isHalted(ctx, err):
		return next.Halted
	case isInterrupted && (isUnknown || isMismatch):
		return next.Halted
	case isInterrupted:
		return next.Interrupted
	case isMismatch:
		return next.Mismatch
	case errors.Is(err, errLeft):
		return next.AbortedAtOpenChange
	case isUnknown:
		return next.EffectUnknown
	case errors.Is(err, errAborted):
		return next.Aborted
	}
	return next.Failed
}

// isHalted reports whether this process may change nothing more, after it has stopped with err.
func (r *runner) isHalted(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, ErrState) || r.lostLease(ctx, err)
}

// withCause returns err as next.Walk.JudgeOpenChanges has corrected it, for the callers of its playbook.
func withCause(err error, corrected next.Cause) error {
	switch corrected {
	case next.Aborted:
		return errAborted
	case next.AbortedAtOpenChange:
		return errLeft
	}
	return engine.Tag(err, ErrUnknownEffect)
}
