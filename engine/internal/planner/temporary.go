package planner

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// provideAgain has the finished round of the last entry bring back its temporary file, which later tasks observe.
func (w *planWalk) provideAgain(ctx context.Context, t *engine.Task, r evaluate.Round) {
	recorded := &w.plan.Entries[len(w.plan.Entries)-1]
	e := *recorded
	_, s, _, _ := evaluate.TargetHost(t, r.Scope) // the run reports wrong expressions
	args, ds := evaluate.BindArguments(t, s)
	if ds.HasErrors() || !args.IsWhollyKnown() {
		return
	}
	e.Args = args
	observe, _ := w.prepareObservation(t, &e, s)
	if _, err := observe(ctx); err != nil {
		w.addWarnings(engine.Diagnostics{WarnOfTemporary(e.Address, err)})
	}
}

// WarnOfTemporary says why a task could not bring back its temporary file.
func WarnOfTemporary(address string, cause error) engine.Diagnostic {
	return engine.Diagnostic{Severity: engine.Warning, Summary: "The file of " + address + " may be needed again, and is not available", Detail: prose.OneLine(cause.Error())}
}
