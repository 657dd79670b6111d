package next

import (
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// Removal decides whether a task may remove the member that its arguments name. A playbook that looks for "the member on
// this host" means the old one, and finds the new one if it looks again after the replacement.
//
//   - Continue: it is not a member that the run has added, the task belongs to a rescue or a rollback, or the playbook names
//     the member by the result of its addition.
//   - Refuse: the run would remove what it has achieved.
func (w Walk) Removal(t *engine.Task, args cty.Value, place engine.Place) Decision {
	isRollback := place == engine.InRescue || w.Caller.RollsBack || w.InWayBack
	if t.Type.Purpose != engine.RemovesMember || isRollback {
		return Decision{Action: Continue, Reason: "it is no removal on the way forward"}
	}
	for _, id := range evaluate.MemberIDArguments(t, args) {
		if adder := w.State.FindAdder(id); adder != "" && !evaluate.BelongsTo(adder, w.listSources(t)) {
			return Decision{Action: Refuse, Reason: fmt.Sprintf(
				"it would remove member %s, which this run has added with %s. Only a rescue, or a task whose id comes from the "+
					"result of that addition, may remove that member", id, adder)}
		}
	}
	return Decision{Action: Continue, Reason: "the member is not the run's own, or is named by its addition"}
}

// listSources returns the addresses of the tasks whose results may reach the arguments of t, also through the variables
// of the program.
func (w Walk) listSources(t *engine.Task) []string {
	sources := slices.Clone(w.Caller.sources)
	for _, name := range evaluate.ListChosenBy(t) {
		sources = append(sources, w.Prefix+"task."+name)
	}
	return sources
}
