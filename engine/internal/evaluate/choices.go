package evaluate

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// A resumed run may have two values of one result; see next/choices.go. This file says which expression gets which.
//
//	the value that was chosen   on, on_each, for_each, arguments, outputs
//	the present value           when, conditions, assertions, until, arguments that are true or false,
//	                            the states that a task waits for, and the variables of a called playbook that
//	                            only decide such conditions

// Choosing returns the scope for the expressions that choose.
func Choosing(s *engine.Scope) *engine.Scope {
	if len(s.Chosen) == 0 {
		return s
	}
	return s.With(func(c *engine.Scope) {
		c.Tasks = maps.Clone(s.Tasks)
		maps.Copy(c.Tasks, s.Chosen)
		if s.ChosenEach != cty.NilVal {
			c.Each = s.ChosenEach
		}
		c.Kept = nil // its values follow from other results
	})
}

// ChoosesBy reports whether the task's host, rounds or arguments depend on a result of another task.
func ChoosesBy(t *engine.Task, other, result string) bool {
	choices := append([]engine.Expr{t.On, t.OnEach, t.ForEach}, listChoosingArguments(t)...)
	return slices.ContainsFunc(choices, func(e engine.Expr) bool { return ExprUses(e, other, []string{result}) })
}

func listChoosingArguments(t *engine.Task) (choices []engine.Expr) {
	if t.Call != nil && t.Call.Choices != nil {
		return slices.Concat(slices.Collect(maps.Values(t.Call.Choices))...)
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
	if len(s.Chosen) == 0 || t.Type.Role == engine.Assert {
		return present, presentErrors
	}
	chosen, ds := t.Args.Bind(Choosing(s))
	if ds.HasErrors() {
		return chosen, ds
	}
	plain, _ := chosen.UnmarkDeep()
	waits := t.Type.Waits(plain)
	attrs := Attributes(chosen)
	for name, v := range attrs {
		isState := v.Type() == cty.Bool || (waits && !isText(v.Type()))
		passedStates := listPassedStates(t.Call, v)
		switch {
		case !isState && len(passedStates) == 0, !mayUseChosen(t.Args.Expr(name), s):
		case presentErrors.HasErrors():
			return present, presentErrors
		case isState:
			attrs[name] = present.GetAttr(name)
		default:
			attrs[name] = withPresent(v, present.GetAttr(name), passedStates)
		}
	}
	return cty.ObjectVal(attrs), ds
}

func mayUseChosen(e engine.Expr, s *engine.Scope) bool {
	isChosen := func(task string) bool {
		_, isChosen := s.Chosen[task]
		return isChosen
	}
	return e != nil && (s.ChosenEach != cty.NilVal || slices.ContainsFunc(e.Tasks(), isChosen))
}

// withPresentElements gives the conditions of chosen rounds the elements that the loop has now under the same keys. An
// element that the loop no longer has stays as it was.
func withPresentElements(t *engine.Task, address string, s *engine.Scope, chosen []Round) []Round {
	if len(s.Chosen) == 0 || !mayUseChosen(t.ForEach, s) {
		return chosen
	}
	present, _, _ := LoopRounds(t, address, s.With(func(c *engine.Scope) { c.Chosen = nil })) // after an error, there are none
	for _, now := range present {
		i := slices.IndexFunc(chosen, func(r Round) bool { return r.Key == now.Key })
		if i >= 0 {
			round := chosen[i].Scope
			round.Each, round.ChosenEach = now.Scope.Each, round.Each
		}
	}
	return chosen
}

func isText(ty cty.Type) bool {
	return ty == cty.String || (ty.IsCollectionType() && ty.ElementType() == cty.String)
}

// listPassedStates returns those of the values for a called playbook that choose nothing. call may be nil.
func listPassedStates(call *engine.Call, with cty.Value) (names []string) {
	if call == nil || !with.Type().IsObjectType() || !with.IsKnown() || with.IsNull() {
		return nil
	}
	for name, ty := range with.Type().AttributeTypes() {
		_, mayChoose := call.Choices[name]
		onlyDecidesConditions := call.Choices != nil && !mayChoose
		if ty == cty.Bool || onlyDecidesConditions {
			names = append(names, name)
		}
	}
	return names
}

// withPresent returns the values for a called playbook, with the present value for each of the names.
func withPresent(chosen, present cty.Value, names []string) cty.Value {
	plain, marks := chosen.Unmark()
	attrs := plain.AsValueMap()
	for _, name := range names {
		attrs[name] = cty.UnknownVal(attrs[name].Type())
		if hasAttribute(present, name) {
			attrs[name] = present.GetAttr(name)
		}
	}
	return cty.ObjectVal(attrs).WithMarks(marks)
}
