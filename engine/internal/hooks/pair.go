package hooks

import (
	"context"
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// This file runs the tasks of one pair. The callers hold Runner.mu.

// beginPair runs what is missing of a hook's before tasks, for the task with this address.
func (r *Runner) beginPair(ctx context.Context, h *engine.Hook, host, address string) error {
	l := r.listPairs().FindOrNew(h.Name, host, address)
	if l.State == history.PairEnding { // its after tasks may have undone the others
		if err := r.dropPair(l, "the hook starts again"); err != nil {
			return err
		}
		l = r.listPairs().FindOrNew(h.Name, host, address)
	}
	progress := r.progressOf(l)
	if l.State == history.PairReady || progress.err != nil {
		return progress.err
	}
	p, err := bindHook(h, l, string(history.RunGoing))
	if err != nil {
		return err
	}
	l.Owes = len(p.Phases[1].Tasks) > 0
	if err := r.recordPair(l, history.PairBegun); err != nil {
		return err
	}
	progress.err = r.runTasks(ctx, p, l, p.Phases[0].Tasks)
	if progress.err != nil {
		return progress.err
	}
	return r.recordPair(l, history.PairReady)
}

// endPair runs what is missing of a pair's after tasks.
func (r *Runner) endPair(ctx context.Context, l history.HookLine, status string) (err error) {
	progress := r.progressOf(l)
	defer func() { progress.err = err }()
	p, err := bindHook(r.findHook(l), l, status)
	if err != nil {
		return err
	}
	if name := r.findLostTask(l, p); name != "" {
		return fmt.Errorf("%s has run task.%s, which the inventory no longer has, and whose results its after tasks may need. %s", l.Use(), name, r.adviseOnLostHook())
	}
	for _, t := range p.Phases[0].Tasks {
		if _, isKnown := progress.scope.Tasks[t.Name]; isKnown {
			continue
		}
		if err := r.do(ctx, next.Restore, p, l, t); err != nil {
			return err
		}
	}
	if r.process.InventoryChanged && l.At.Before(r.process.Began) && l.Owes {
		r.run.Emit(event.Event{Kind: event.Finding, Message: fmt.Sprintf(
			"The inventory has changed since the run started. The after tasks of %s are taken from the current inventory.", l.Use())})
	}
	l.State = history.PairEnding
	if err := r.recordPair(l, history.PairEnding); err != nil {
		return err
	}
	if err := r.runTasks(ctx, p, l, p.Phases[1].Tasks); err != nil {
		return r.explainWithheld(l, p.Phases[0].Tasks, err)
	}
	return r.recordPair(l, history.PairEnded)
}

func bindHook(h *engine.Hook, l history.HookLine, status string) (*engine.Program, error) {
	p, ds := h.Bind(l.Host, cty.StringVal(status))
	if ds.HasErrors() {
		return nil, explainFailure(l, fmt.Errorf("%s: %s", l.Pair, outcome.CauseOf(ds)))
	}
	return p, nil
}

// runTasks runs those of the tasks that are not done.
func (r *Runner) runTasks(ctx context.Context, p *engine.Program, l history.HookLine, tasks []*engine.Task) error {
	progress := r.progressOf(l)
	for _, t := range tasks {
		if progress.done[t.Name] {
			continue
		}
		action := next.Run
		var missing *engine.Task
		if l.State == history.PairEnding {
			missing = findMissingResults(t, p.Phases[0].Tasks, progress.scope)
		}
		switch {
		case readState(r, func(s *history.State) bool { return s.IsDone(addressIn(l, t)) }):
			action = next.Restore
		case missing != nil:
			r.warnOfSkipped(l, t, missing)
			action = next.Skip
		}
		if err := r.do(ctx, action, p, l, t); err != nil {
			return err
		}
		progress.done[t.Name] = true
	}
	return nil
}

func addressIn(l history.HookLine, t *engine.Task) string { return l.Pair + "/task." + t.Name }

func (r *Runner) do(ctx context.Context, action next.Action, p *engine.Program, l history.HookLine, t *engine.Task) error {
	err := r.run.Do(ctx, Step{Action: action, Program: p, Prefix: l.Pair + "/", Task: t, Scope: r.progressOf(l).scope})
	if err == nil || outcome.EndsProcess(err) {
		return err
	}
	return explainFailure(l, err)
}

// explainFailure returns the error of a pair. It does not wrap err, because the way in which a hook has failed says nothing
// about the cluster: a request whose effect is unknown must not keep a rescue from running.
func explainFailure(l history.HookLine, err error) error {
	return fmt.Errorf("%s has failed at %s", l.Use(), strings.TrimSuffix(err.Error(), "."))
}

func (r *Runner) recordPair(l history.HookLine, state history.PairState) error {
	l.State, l.At = state, r.process.Now()
	return r.run.Record(l)
}

func (r *Runner) dropPair(l history.HookLine, why string) error {
	l.Why = why
	return r.recordPair(l, history.PairDropped)
}
