package hooks

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// The after tasks of a pair may need results of its before tasks that are not there. This file says why.

// findMissingResults returns a before task that has no results, if the after task t needs them and has no
// condition of its own. It could never succeed.
func findMissingResults(t *engine.Task, before []*engine.Task, s *engine.Scope) *engine.Task {
	if t.When != nil {
		return nil
	}
	hasFailed := false // an earlier task, so no later one was reached
	for _, b := range before {
		results := s.Tasks[b.Name]
		lacksResults := hasFailed && b.Looping() && results.LengthInt() == 0 // it has rounds if that failure was ignored
		if !b.Looping() {
			lacksResults = !hasStatus(results, outcome.OK)
		}
		if lacksResults && evaluate.TaskRefersTo(t, b.Name) {
			return b
		}
		rounds := []cty.Value{results}
		if b.Looping() {
			rounds = slices.Collect(maps.Values(results.AsValueMap()))
		}
		hasFailed = hasFailed || slices.ContainsFunc(rounds, func(round cty.Value) bool { return hasStatus(round, outcome.Failed) })
	}
	return nil
}

func hasStatus(results cty.Value, status outcome.Status) bool {
	return results.GetAttr("status").RawEquals(cty.StringVal(string(status)))
}

// warnOfSkipped says that an after task is skipped, if the before task without results may have taken effect.
func (r *Runner) warnOfSkipped(l history.HookLine, after, before *engine.Task) {
	if readState(r, func(s *history.State) bool { return s.IsUntouched(addressIn(l, before)) }) {
		return
	}
	r.warn("A hook cannot be finished", fmt.Sprintf(
		"In %s, task.%s may have taken effect, but its results are lost. Without them task.%s cannot run. Check the effects of both tasks manually.",
		l.Use(), before.Name, after.Name))
}

// explainWithheld adds to the error of a pair's after tasks that an earlier process has not recorded all
// results of the before tasks.
func (r *Runner) explainWithheld(l history.HookLine, before []*engine.Task, err error) error {
	for _, t := range before {
		hadSecret := readState(r, func(s *history.State) bool { return len(s.Done[addressIn(l, t)].Results.Sensitive) > 0 })
		if hadSecret && !r.progressOf(l).done[t.Name] {
			return fmt.Errorf("%w. The results of task.%s contained a secret, so they were not recorded. If the after tasks need them, do those tasks manually, then run %s",
				err, t.Name, advice.Inline("resume", r.process.Identity.ID, "--skip-hooks"))
		}
	}
	return err
}

// findLostTask returns the name of a task that the pair has run and its hook no longer has, if an after
// task would be skipped for want of results; else "". The task was probably renamed.
func (r *Runner) findLostTask(l history.HookLine, p *engine.Program) string {
	if !r.process.InventoryChanged {
		return ""
	}
	done := readState(r, func(s *history.State) []string { return slices.Sorted(maps.Keys(s.Done)) })
	before, after := p.Phases[0].Tasks, p.Phases[1].Tasks
	needsMissing := func(t *engine.Task) bool {
		return slices.ContainsFunc(before, func(b *engine.Task) bool {
			return !b.Looping() && evaluate.TaskRefersTo(t, b.Name) && !slices.Contains(done, addressIn(l, b))
		})
	}
	if !slices.ContainsFunc(after, needsMissing) {
		return ""
	}
	for _, address := range done {
		name, isOfPair := strings.CutPrefix(address, l.Pair+"/task.")
		stillExists := slices.ContainsFunc(slices.Concat(before, after), func(t *engine.Task) bool { return t.Name == name })
		if isOfPair && !strings.ContainsAny(name, "[/") && !stillExists {
			return name
		}
	}
	return ""
}

func (r *Runner) adviseOnLostHook() string {
	return "Add it to the inventory again, and resume. Or do the after tasks manually, then run " + advice.Inline("resume", r.process.Identity.ID, "--skip-hooks")
}
