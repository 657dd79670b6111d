package history

import (
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// NeedsTemporary reports whether the run may still open a temporary file that the finished round of t has named: see
// engine.Result.Temporary. An abort runs only rescue and always tasks.
func (r Rest) NeedsTemporary(t *engine.Task, address string, aborts bool) bool {
	paths := listTemporary(t, r.Past.Done[address])
	if len(paths) == 0 {
		return false
	}
	readers := r.listReaders(aborts)
	for _, source := range evaluate.ListTasks(r.Program) {
		results := r.listResultsWith(source, paths) // a task may pass the path on
		if slices.ContainsFunc(readers, func(reader *engine.Task) bool { return evaluate.ArgumentsUse(reader, source.Name, results) }) {
			return true
		}
		isReturned := func(o *engine.Output) bool { return evaluate.ExprUses(o.Value, source.Name, results) }
		if r.Prefix != "" && !aborts && slices.ContainsFunc(r.Program.Outputs, isReturned) {
			return true
		}
	}
	return false
}

func listTemporary(t *engine.Task, l DoneLine) (paths []string) {
	if !slices.ContainsFunc(t.Type.Results, func(r engine.Result) bool { return r.Temporary }) {
		return nil
	}
	texts := listTexts(t, l)
	for _, result := range t.Type.Results {
		if result.Temporary && texts[result.Name] != "" {
			paths = append(paths, texts[result.Name])
		}
	}
	return paths
}

// listTexts returns the results of a round that are strings, by their names.
func listTexts(t *engine.Task, l DoneLine) map[string]string {
	texts := map[string]string{}
	results, err := l.ResultsFor(t)
	if err != nil || !l.HasResults() {
		return nil
	}
	for name, v := range evaluate.Attributes(results) {
		if v.Type() == cty.String && v.IsKnown() && !v.IsNull() && !v.IsMarked() {
			texts[name] = v.AsString()
		}
	}
	return texts
}

// listResultsWith returns the names of the recorded results of t that contain one of the paths.
func (r Rest) listResultsWith(t *engine.Task, paths []string) (names []string) {
	rounds, _ := r.listDone(t)
	for _, l := range rounds {
		for name, text := range listTexts(t, l) {
			if slices.ContainsFunc(paths, func(path string) bool { return strings.Contains(text, path) }) {
				names = lists.AppendNew(names, name)
			}
		}
	}
	return names
}

// listReaders returns the tasks that may still open a file. They include the finished tasks of a phase that is not
// finished, since a resume observes those again.
func (r Rest) listReaders(aborts bool) (tasks []*engine.Task) {
	for i, ph := range r.Program.Phases {
		switch state := r.Past.Phases[PhaseKey(r.Prefix, i)].State; {
		case state == PhaseOK, state == PhaseSkipped:
		case aborts:
			tasks = slices.Concat(tasks, ph.Rescue, ph.Always)
		default:
			tasks = slices.Concat(tasks, ph.Tasks, ph.Rescue, ph.Always)
		}
	}
	return lists.Filter(tasks, func(t *engine.Task) bool { return t.Type.Role != engine.Assert && t.Type.Role != engine.Confirm })
}
