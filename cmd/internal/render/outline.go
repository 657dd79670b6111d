package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// isOutlinedCall reports whether an entry is a call with changes that have no entries of their own.
func isOutlinedCall(e runs.Entry) bool {
	return e.Kind == runs.CallEntry && e.Outline != nil && len(e.Outline.Changes) > 0
}

// listActions returns the actions that an entry has or may have, for the summary.
func listActions(e *runs.Entry) (actions []engine.Action) {
	if e.Outline == nil {
		return lists.Without([]engine.Action{e.Action}, engine.Action{})
	}
	for _, c := range e.Outline.Changes {
		if c.Action.Do != "" || namesOutlinedTasks(e) {
			actions = lists.AppendNew(actions, describeOutlined(c))
		}
	}
	return actions
}

// namesOutlinedTasks reports whether the summary names each task of an outlined call, with its hosts, because no
// built-in change of the call has an action.
func namesOutlinedTasks(e *runs.Entry) bool {
	return isOutlinedCall(*e) && !slices.ContainsFunc(e.Outline.Changes, func(c runs.Entry) bool { return c.Action.Do != "" && !c.Own })
}

// describeOutlined returns the words for one change of an outline.
func describeOutlined(c runs.Entry) engine.Action {
	task := engine.Action{Do: "do", Whom: fmt.Sprintf("%s (%s)", c.Name, c.Type)}
	if c.Host != "" {
		task = engine.Action{Do: "do " + task.Whom + " on", Whom: c.Host}
	}
	a := cmp.Or(c.Action, task)
	if c.Perhaps {
		a.Do = "perhaps " + a.Do
	}
	return engine.Action{Do: cleanLine(a.Do), Whom: cleanLine(a.Whom)}
}

// outlineLines returns all changes in the outline of an entry.
func outlineLines(e *runs.Entry) []string {
	if e.Outline == nil {
		return nil
	}
	var actions engine.Actions
	for _, c := range e.Outline.Changes {
		actions.Add(describeOutlined(c))
	}
	return actions.Describe()
}

// describeOutlinedFailure returns what follows a failure in an outlined call; nothing if the plan has no such call.
func describeOutlinedFailure(entries []runs.Entry) []string {
	var names []string
	for _, e := range lists.Filter(entries, isOutlinedCall) {
		names = lists.AppendNew(names, cleanLine(e.Name))
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"in " + strings.Join(names, " or ") + ": the called playbook's rescue tasks run, if it has any"}
}

// hasUnknownTolerance reports whether an entry affects voters in a way that the plan cannot count.
func hasUnknownTolerance(e runs.Entry) bool {
	o := e.Outline
	return o != nil && o.Lowest != nil && !(o.Lowest.Known && o.After != nil && o.After.Known)
}

// describeUnknownTolerance is describeSteps for a plan that cannot count further than these steps.
func describeUnknownTolerance(steps []step, e *runs.Entry) string {
	text := "unknown from " + cleanLine(e.Address) + " on: which members serve is known only during the run"
	lowest := slices.Min(lists.Map(steps, func(s step) int { return s.budget.Tolerance() }))
	if !steps[0].budget.Known || len(steps) == 1 {
		return text
	}
	return text + "; before that, at worst " + describeFailures(lowest)
}
