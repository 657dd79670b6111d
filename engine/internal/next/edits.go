package next

import (
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Edits is what differs from the files with which the run began.
type Edits struct {
	Playbook  bool // or a template; the operator has accepted that
	Inventory bool // perhaps only in ways that the run does not depend on
}

// Any reports whether anything was edited.
func (e Edits) Any() bool { return e.Playbook || e.Inventory }

// Arguments decides whether a change that was sent fits the files after their edit. s is the scope of its round, and
// format writes a value for the operator.
//
//   - Continue: it has the same arguments, or it is made again with the new ones before anything else happens on its host.
//     An abort only needs the results, and has to be possible whatever was edited.
//   - Refuse: the change was made with other arguments.
func (w Walk) Arguments(t *engine.Task, address string, s *engine.Scope, format func(cty.Value) string) Decision {
	recorded, wasSent := w.State.Args[address]
	isComparable := wasSent && len(recorded.Sensitive) == 0
	mustGoOn := w.Aborts || evaluate.IsHook(w.Prefix)
	if !w.Edits.Any() || !isComparable || mustGoOn {
		return Decision{Action: Continue, Reason: "there is nothing to compare"}
	}
	refuse := func(format string, args ...any) Decision {
		edited := "inventory"
		if w.Edits.Playbook {
			edited = "playbook"
		}
		return Decision{Action: Refuse, Reason: fmt.Sprintf("the %s has changed since the run was started: %s. The run can only be resumed without that edit",
			edited, fmt.Sprintf(format, args...))}
	}
	before, err := recorded.Decode()
	if err != nil {
		return refuse("the recorded arguments cannot be compared: %v", err)
	}
	_, s, _, ds := evaluate.TargetHost(t, s)
	now := cty.NilVal
	if !ds.HasErrors() {
		now, ds = evaluate.BindArguments(t, s)
	}
	if ds.HasErrors() {
		return refuse("%v", ds)
	}
	names := lists.Filter(evaluate.DifferingAttributes(before, now), func(name string) bool { return now.GetAttr(name).IsWhollyKnown() })
	if len(names) == 0 || (!w.Edits.Playbook && w.isMadeAgain(t, address)) {
		return Decision{Action: Continue, Reason: "the edit does not concern what was done"}
	}
	return refuse("the task was run with %s = %s, which would now be %s", names[0], format(before.GetAttr(names[0])), format(now.GetAttr(names[0])))
}

// isMadeAgain reports whether the run compares the finished change with its present arguments before it does anything
// new on its host: see runs/lost_effects.go.
func (w Walk) isMadeAgain(t *engine.Task, address string) bool {
	i := slices.IndexFunc(w.Program.Phases, func(ph *engine.Phase) bool { return slices.Contains(ph.Tasks, t) })
	if i < 0 || w.stateOf(w.Program.Phases[i]) != history.PhaseBegun || !t.Type.Lasting() || w.State.Done[address].Host == "" {
		return false
	}
	tasks := w.Program.Phases[i].Tasks
	return !slices.ContainsFunc(tasks[slices.Index(tasks, t)+1:], func(later *engine.Task) bool {
		return !later.Type.Lasting() && later.Type.Effect != engine.Read && w.State.HasBegun(w.addressOf(later))
	})
}
