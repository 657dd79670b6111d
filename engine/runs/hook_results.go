package runs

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
			lacksResults = !hasStatus(results, OK)
		}
		if lacksResults && evaluate.TaskRefersTo(t, b.Name) {
			return b
		}
		rounds := []cty.Value{results}
		if b.Looping() {
			rounds = slices.Collect(maps.Values(results.AsValueMap()))
		}
		hasFailed = hasFailed || slices.ContainsFunc(rounds, func(round cty.Value) bool { return hasStatus(round, Failed) })
	}
	return nil
}

func hasStatus(results cty.Value, status Status) bool {
	return results.GetAttr("status").RawEquals(cty.StringVal(string(status)))
}

// warnOfSkipped says that an after task is skipped, if the before task without results may have taken effect.
func (r *runner) warnOfSkipped(l history.HookLine, after, before *engine.Task) {
	r.mu.Lock()
	untouched := r.state.IsUntouched(l.Pair + "/task." + before.Name)
	r.mu.Unlock()
	if untouched {
		return
	}
	d := engine.Diagnostic{
		Severity: engine.Warning, Summary: "A hook cannot be finished",
		Detail: fmt.Sprintf("In %s, task.%s may have taken effect, but its results are lost. Without them task.%s cannot run. Check the effects of both tasks manually.",
			l.Use(), before.Name, after.Name),
	}
	r.warn(d)
}

// explainWithheld adds to the error of a pair's after tasks that an earlier process has not recorded all
// results of the before tasks.
func (r *runner) explainWithheld(l history.HookLine, before []*engine.Task, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range before {
		if done := r.state.Done[l.Pair+"/task."+t.Name]; len(done.Results.Sensitive) > 0 && !r.hooks.progress[l.Pair].done[t.Name] {
			return fmt.Errorf("%w. The results of task.%s contained a secret, so they were not recorded. If the after tasks need them, do those tasks manually, then run %s",
				err, t.Name, advice.Inline("resume", r.env.Identity.ID, "--skip-hooks"))
		}
	}
	return err
}

// findLostTask returns the name of a task that the pair has run and its hook no longer has, if an after
// task would be skipped for want of results; else "". The task was probably renamed.
func (r *runner) findLostTask(l history.HookLine, p *engine.Program) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	prefix, before, after := l.Pair+"/task.", p.Phases[0].Tasks, p.Phases[1].Tasks
	needsMissing := func(t *engine.Task) bool {
		return slices.ContainsFunc(before, func(b *engine.Task) bool {
			return !b.Looping() && evaluate.TaskRefersTo(t, b.Name) && !r.state.IsDone(prefix+b.Name)
		})
	}
	if !r.inventoryChanged || !slices.ContainsFunc(after, needsMissing) {
		return ""
	}
	for _, address := range slices.Sorted(maps.Keys(r.state.Done)) {
		name, ok := strings.CutPrefix(address, prefix)
		if ok && !strings.ContainsAny(name, "[/") && !slices.ContainsFunc(slices.Concat(before, after), func(t *engine.Task) bool { return t.Name == name }) {
			return name
		}
	}
	return ""
}

func (r *runner) adviseOnLostHook() string {
	return "Add it to the inventory again, and resume. Or do the after tasks manually, then run " + advice.Inline("resume", r.env.Identity.ID, "--skip-hooks")
}
