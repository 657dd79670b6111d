package evaluate

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// A resumed run may have two values of one result; see next/choices.go. This file says which expression gets which, and
// called_choices.go does so for a called playbook.
//
//	the value that was chosen   on, on_each, for_each, arguments, outputs
//	the present value           when, conditions, assertions, until, arguments that are true or false, and
//	                            the numbers and states that a task waits for
//
// The when of a cleanup task gets the chosen names of hosts and members, because it undoes what was done there.

// Choosing returns the scope for the expressions that choose.
func Choosing(s *engine.Scope) *engine.Scope { return layOver(s, s.Chosen) }

// Naming returns the present scope, but with the chosen names of hosts and members.
func Naming(s *engine.Scope) *engine.Scope { return layOver(s, s.Named) }

func layOver(s *engine.Scope, o engine.Overlay) *engine.Scope {
	if len(o.Tasks) == 0 && o.Each == cty.NilVal {
		return s
	}
	return s.With(func(c *engine.Scope) {
		c.Tasks = maps.Clone(s.Tasks)
		maps.Copy(c.Tasks, o.Tasks)
		if o.Each != cty.NilVal {
			c.Each = o.Each
		}
		c.Kept = nil // its values follow from other results
	})
}

// choosingTask returns the task whose expressions are evaluated in the scope of Choosing.
func choosingTask(t *engine.Task) *engine.Task { return cmp.Or(t.Chosen, t) }

// When evaluates the condition of a round.
func When(t *engine.Task, place engine.Place, s *engine.Scope) (cty.Value, engine.Diagnostics) {
	if place != engine.InPhase {
		s = Naming(s)
	}
	return t.When.Eval(s)
}

// ChoosesBy reports whether the task's host, rounds or arguments depend on a result of another task.
func ChoosesBy(t *engine.Task, other, result string) bool {
	return slices.ContainsFunc(listChoices(t), func(e engine.Expr) bool { return ExprUses(e, other, []string{result}) })
}

// ListChosenBy returns the names of the tasks on whose results the task's host, rounds or arguments depend.
func ListChosenBy(t *engine.Task) (names []string) {
	for _, e := range listChoices(t) {
		if e != nil {
			names = append(names, e.Tasks()...)
		}
	}
	return names
}

// listChoices returns the expressions of a task that choose. Some are nil.
func listChoices(t *engine.Task) []engine.Expr {
	choices := []engine.Expr{t.On, t.OnEach, t.ForEach}
	if t.Call != nil && t.Call.Choices != nil {
		return append(choices, slices.Concat(slices.Collect(maps.Values(t.Call.Choices))...)...)
	}
	for _, a := range t.Type.Args {
		if t.Args != nil && a.Type != cty.Bool {
			choices = append(choices, t.Args.Expr(a.Name))
		}
	}
	return choices
}

// BindArguments evaluates the arguments of a task.
func BindArguments(t *engine.Task, s *engine.Scope) (cty.Value, engine.Diagnostics) {
	present, presentErrors := t.Args.Bind(s)
	if !hasChoices(t, s) || t.Type.Role == engine.Assert {
		return present, presentErrors
	}
	chosen, ds := choosingTask(t).Args.Bind(Choosing(s))
	if ds.HasErrors() {
		return chosen, ds
	}
	plain, _ := chosen.UnmarkDeep()
	waits := t.Type.Waits(plain)
	attrs := Attributes(chosen)
	for name, v := range attrs {
		isState := v.Type() == cty.Bool || (waits && !IsText(v.Type()))
		passedStates := listPassedStates(t.Call, v)
		switch {
		case !isState && len(passedStates) == 0, !mayUseChosen(t, t.Args.Expr(name), s):
		case presentErrors.HasErrors():
			return present, presentErrors
		case isState:
			attrs[name] = present.GetAttr(name)
		default:
			attrs[name] = withNamedBranches(t, s, takeValues(v, present.GetAttr(name), passedStates))
		}
	}
	return cty.ObjectVal(attrs), ds
}

func hasChoices(t *engine.Task, s *engine.Scope) bool {
	return len(s.Chosen.Tasks) > 0 || t.Chosen != nil
}

// mayUseChosen reports whether an expression of the task, which may be nil, may have two values.
func mayUseChosen(t *engine.Task, e engine.Expr, s *engine.Scope) bool {
	isChosen := func(task string) bool {
		_, isChosen := s.Chosen.Tasks[task]
		return isChosen
	}
	return e != nil && (t.Chosen != nil || s.Chosen.Each != cty.NilVal || slices.ContainsFunc(e.Tasks(), isChosen))
}

// withPresentElements gives the conditions of chosen rounds the elements that the loop has now under the same keys. An
// element that the loop no longer has stays as it was.
func withPresentElements(t *engine.Task, address string, s *engine.Scope, chosen []Round) []Round {
	if !mayUseChosen(t, t.ForEach, s) {
		return chosen
	}
	listElements := func(s *engine.Scope) map[string]cty.Value {
		elements := map[string]cty.Value{}
		rounds, _, _ := listRounds(t, address, s, s, t.ForEach) // after an error, there are none
		for _, r := range rounds {
			elements[r.Key] = r.Scope.Each
		}
		return elements
	}
	present, named := listElements(s), listElements(Naming(s))
	for _, r := range chosen {
		if now, isThere := present[r.Key]; isThere {
			r.Scope.Each, r.Scope.Chosen.Each, r.Scope.Named.Each = now, r.Scope.Each, named[r.Key]
		}
	}
	return chosen
}

// IsText reports whether values of the type are text, or collections of text.
func IsText(ty cty.Type) bool {
	return ty == cty.String || (ty.IsCollectionType() && ty.ElementType() == cty.String)
}
