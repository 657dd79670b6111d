package evaluate

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// A variable of a called playbook has two values where its caller's result has. The expressions that choose get the
// chosen value. The others get the present value with the chosen names, so that a condition guards the host that the
// playbook works on.
//
// A state has only its present value. That is a variable which is true or false, or which chooses nothing. If a when
// depends on it, it follows from the chosen names too, because that when may choose the host.

// BindCall returns the playbook that a task calls. args is from BindArguments.
func BindCall(t *engine.Task, args cty.Value, s *engine.Scope) (*engine.Program, engine.Diagnostics) {
	chosenValues := CallValues(args)
	choosing, ds := t.Call.Bind(chosenValues, s)
	if ds.HasErrors() || !mayUseChosen(t, t.Args.Expr("with"), s) {
		return choosing, ds
	}
	named, namedErrors := t.Args.Bind(Naming(s))
	if namedErrors.HasErrors() {
		return nil, namedErrors
	}
	checkedValues := takeValues(CallValues(named), chosenValues, listPassedStates(t.Call, chosenValues))
	if checkedValues.RawEquals(chosenValues) {
		return choosing, ds
	}
	checking, ds := t.Call.Bind(checkedValues, s)
	if ds.HasErrors() {
		return nil, ds
	}
	chosenTasks := ListTasks(choosing)
	for i, t := range ListTasks(checking) {
		t.Chosen = chosenTasks[i]
	}
	checking.Outputs = choosing.Outputs
	return checking, ds
}

// ListTasks returns the tasks of a program with those of its cleanup.
func ListTasks(p *engine.Program) (all []*engine.Task) {
	for _, ph := range p.Phases {
		all = slices.Concat(all, ph.Tasks, ph.Rescue, ph.Always)
	}
	return all
}

// BranchesByName reports whether a state that a when of the called playbook depends on has another value with the
// chosen names than with the present ones.
func BranchesByName(t *engine.Task, s *engine.Scope) bool {
	if t.Call == nil || len(s.Named.Tasks) == 0 {
		return false
	}
	args, ds := t.Args.Bind(s)
	return !ds.HasErrors() && !withNamedBranches(t, s, CallValues(args)).RawEquals(CallValues(args))
}

// withNamedBranches returns the values for a called playbook, with the chosen names in the states that a when depends on.
func withNamedBranches(t *engine.Task, s *engine.Scope, with cty.Value) cty.Value {
	branches := lists.Filter(listPassedStates(t.Call, with), func(name string) bool { return slices.Contains(t.Call.Branches, name) })
	if len(branches) == 0 || len(s.Named.Tasks) == 0 {
		return with
	}
	named, ds := t.Args.Bind(Naming(s))
	if ds.HasErrors() { // BindCall reports them
		return with
	}
	return takeValues(with, CallValues(named), branches)
}

// listPassedStates returns the names of the states among the values for a called playbook. call may be nil.
func listPassedStates(call *engine.Call, with cty.Value) (names []string) {
	if call == nil || !isObject(with) {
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

func isObject(v cty.Value) bool { return v.Type().IsObjectType() && v.IsKnown() && !v.IsNull() }

// takeValues returns the values for a called playbook, with the value from other for each of the names.
func takeValues(with, other cty.Value, names []string) cty.Value {
	if len(names) == 0 || !isObject(with) {
		return with
	}
	plain, marks := with.Unmark()
	attrs := Attributes(plain)
	for _, name := range names {
		attrs[name] = cty.DynamicVal
		if hasAttribute(other, name) {
			attrs[name] = other.GetAttr(name)
		}
	}
	return cty.ObjectVal(attrs).WithMarks(marks)
}
