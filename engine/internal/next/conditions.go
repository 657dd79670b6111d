package next

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// A condition on the name of a host or a member may check the present, or concern the host that the run has chosen.
// Nothing tells these two uses apart, so the run continues only if both have the same outcome.

// Conditions decides whether the conditions of a round may be evaluated. s is from KeepChoices.
//
//   - Continue: they are evaluated. A cleanup task is never refused, since it undoes what was done on the chosen host.
//   - Refuse: with the chosen name, the when of the round or of a playbook that it calls would have another value, or
//     a check would fail that passes now.
func (w Walk) Conditions(t *engine.Task, address string, place engine.Place, s *engine.Scope) Decision {
	if len(s.Named.Tasks) == 0 || place != engine.InPhase {
		return Decision{Action: Continue, Reason: "the conditions concern no other host than before"}
	}
	named := evaluate.Naming(s)
	failsOnlyWithName := func(check engine.Expr) bool { return isFalse(check, named) && !isFalse(check, s) }
	isSkipped := isFalse(t.When, s)
	switch {
	case isSkipped != isFalse(t.When, named) && evaluate.TaskMayChange(t):
	case !isSkipped && slices.ContainsFunc(listChecks(t), failsOnlyWithName):
	case !isSkipped && !w.State.HasBegun(address) && evaluate.BranchesByName(t, s):
	default:
		return Decision{Action: Continue, Reason: "the conditions have the same values with the chosen names"}
	}
	return w.refuseCondition(w.listKept(s, nil), func(reading string) bool { return evaluate.TaskRefersTo(t, reading) })
}

// PhaseCondition is Conditions for the when of a phase that begins. The changes of its earlier attempts were rescued.
func (w Walk) PhaseCondition(ph *engine.Phase, s *engine.Scope) Decision {
	kept := lists.Filter(w.listKept(s, slices.Concat(ph.Tasks, ph.Rescue, ph.Always)), keptResult.namesMember)
	named := evaluate.Naming(s.With(func(c *engine.Scope) { c.Named = applyKept(s, kept) }))
	if isFalse(ph.When, s) == isFalse(ph.When, named) || !slices.ContainsFunc(ph.Tasks, evaluate.TaskMayChange) {
		return Decision{Action: Continue, Reason: "the condition has the same value with the chosen names"}
	}
	return w.refuseCondition(kept, func(reading string) bool { return evaluate.ExprRefersTo(ph.When, reading) })
}

func (w Walk) refuseCondition(kept []keptResult, refersTo func(reading string) bool) Decision {
	k := lists.Find(kept, func(k keptResult) bool { return k.namesMember() && refersTo(k.reading.Name) })
	return Decision{Action: Refuse, Reason: fmt.Sprintf(
		"%s.%s was %q when %s began, and has changed since. This condition depends on it, and may be meant for "+
			"the same host, so the run stops here",
		w.addressOf(k.reading), k.result, k.value.AsString(), k.by)}
}

// listChecks returns the preconditions of a task, and its condition if it is an assertion.
func listChecks(t *engine.Task) []engine.Expr {
	checks := lists.Map(t.Pre, func(c engine.Condition) engine.Expr { return c.Condition })
	if t.Type.Role == engine.Assert {
		checks = append(checks, t.Args.Expr("condition"))
	}
	return checks
}

// isFalse reports whether a condition, which may be nil, is known to be false.
func isFalse(condition engine.Expr, s *engine.Scope) bool {
	if condition == nil {
		return false
	}
	v, ds := condition.Eval(s)
	if ds.HasErrors() {
		return false
	}
	holds, isKnown := evaluate.Bool(v)
	return isKnown && !holds
}
