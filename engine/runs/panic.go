package runs

import (
	"context"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// runCatching is runRound, with a panic as the failure of that round.
func (x *taskRun) runCatching(ctx context.Context) (v cty.Value, err error) {
	defer evaluate.OnPanic(x.t, x.address, func(d engine.Diagnostic) { err = x.failByPanic(d) })
	return x.runRound(ctx)
}

// failByPanic returns the error of a round that has panicked. If its change was begun, the intent stays open as after a
// crash: no cleanup runs, and a resume asks the live system.
func (x *taskRun) failByPanic(d engine.Diagnostic) error {
	x.mu.Lock()
	isOpen := !x.state.IsUntouched(x.address) && !x.state.IsDone(x.address)
	x.mu.Unlock()
	if !isOpen {
		return engine.Diagnostics{d}
	}
	d.Detail += " The change may have been made. Resuming the run checks that."
	err := engine.Tag(engine.Diagnostics{d}, ErrUnknownEffect)
	x.endStop(err)
	return x.recordOutcome(history.EffectUnknown, err)
}

// warnOfPanic reports a panic in work that only informs the operator.
func (x *taskRun) warnOfPanic(d engine.Diagnostic) {
	d.Severity = engine.Warning
	x.warn(d)
}

// askGone calls the Gone of a finished round on behalf of a later task, which must not be blamed for a panic.
func (x *taskRun) askGone(ctx context.Context, look engine.Look) (why string, err error) {
	defer evaluate.OnPanic(x.t, x.address, func(d engine.Diagnostic) { err = engine.Diagnostics{d} })
	return x.t.Type.Gone(ctx, look, x.plain)
}
