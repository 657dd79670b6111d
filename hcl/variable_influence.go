package hcl

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// IsTimeout reports whether a variable sets the timeouts of tasks and decides nothing else, also through locals and
// in called playbooks. The headline, error messages and validations may mention it.
func (p *Playbook) IsTimeout(variable string) bool {
	return p.valid && p.influenceOf(variable) == setsTimeouts
}

// listChoices returns engine.Call.Choices. with is nil if the call passes nothing.
func (bound *bindings) listChoices(callee *Playbook, with *syntax.Expr) map[string][]engine.Expr {
	if with == nil {
		return nil
	}
	items, computed := bound.playbook.listPassed(with)
	choices := map[string][]engine.Expr{}
	for _, v := range callee.Playbook.Variables {
		if callee.influenceOf(v.Name)&(setsBranches|setsChoices) == 0 {
			continue
		}
		named := lists.Filter(items, func(item *syntax.Expr) bool { return item.Name == v.Name })
		choices[v.Name] = lists.Map(slices.Concat(named, computed), func(x *syntax.Expr) engine.Expr { return bound.engineExpr(x, check.Anything) })
	}
	return choices
}

// listBranches returns engine.Call.Branches.
func (p *Playbook) listBranches() (names []string) {
	for _, v := range p.Playbook.Variables {
		if p.influenceOf(v.Name)&setsBranches != 0 {
			names = append(names, v.Name)
		}
	}
	return names
}

// influence is the set of things that depend on a variable.
type influence int

const (
	setsTimeouts   influence = 1 << iota
	setsConditions           // preconditions, postconditions, assertions and until
	setsBranches             // a when, which may check the present or choose a host
	setsChoices              // hosts, rounds, arguments and all else
	setsData                 // rounds, and arguments that are not only text for people
	setsOutputs
)

func (p *Playbook) influenceOf(variable string) influence {
	p.findInfluences.Do(func() {
		f := influenceFinder{p: p, variables: map[string]influence{}, locals: map[string]influence{}}
		for _, phase := range p.Phases {
			f.add(setsBranches, phase.When)
			f.add(setsChoices, phase.Hosts)
		}
		for _, t := range p.Tasks {
			f.addTask(t.Task)
		}
		for _, o := range p.Playbook.Playbook.Outputs {
			f.add(setsChoices|setsOutputs, o.Value)
		}
		p.influences = f.variables
	})
	return p.influences[variable]
}

// influenceFinder follows the expressions of one playbook back to its variables.
type influenceFinder struct {
	p                 *Playbook
	variables, locals map[string]influence
}

func (f *influenceFinder) addTask(t *syntax.Task) {
	f.add(setsTimeouts, t.Timeout)
	f.add(setsBranches, t.When)
	f.add(setsChoices, t.On, t.OnEach, t.Parallel, t.Become)
	f.add(setsChoices|setsData, t.ForEach)
	for _, c := range slices.Concat(t.Pre, t.Post) {
		f.add(setsConditions, c.Condition)
	}
	if r := t.Retry; r != nil {
		f.add(setsChoices, r.Attempts, r.Interval, r.Backoff, r.MaxInterval)
		f.add(setsConditions, r.Until)
	}
	callee := f.p.callees[t]
	for _, arg := range t.Args {
		switch {
		case callee != nil && arg.Name == "with":
			f.addPassed(callee, arg)
		case engine.RoleOf(t.Type) == engine.Assert && arg.Name == "error_message":
		case engine.RoleOf(t.Type) == engine.Assert:
			f.add(setsConditions, arg)
		case f.isForPeople(t):
			f.add(setsChoices, arg)
		default:
			f.add(setsChoices|setsData, arg)
		}
	}
}

// isForPeople reports whether the arguments of a task are only a question or a message.
func (f *influenceFinder) isForPeople(t *syntax.Task) bool {
	ty := f.p.loader.types.Type(t.Type)
	return ty != nil && (ty.Role == engine.Confirm || ty.Purpose == engine.Informs)
}

func (f *influenceFinder) addPassed(callee *Playbook, with *syntax.Expr) {
	items, computed := f.p.listPassed(with)
	for _, item := range items {
		found := callee.influenceOf(item.Name)
		if found&setsOutputs != 0 { // which the caller may use for anything
			found |= setsData
		}
		f.add(found, item)
	}
	f.add(setsChoices|setsData, computed...)
}

// listPassed returns the values of a call, each named for its variable. It can tell them apart in an object, a local,
// and a merge of these. computed has the other parts.
func (p *Playbook) listPassed(with *syntax.Expr) (items, computed []*syntax.Expr) {
	if items, isObject := check.CallItems(with); isObject {
		return items, nil
	}
	switch x := with.Expression.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		ref := p.usesOf(with).refs[0]
		if ref.Root == "local" && len(ref.Rest) == 0 {
			return p.listPassed(p.Local(ref.Name))
		}
	case *hclsyntax.FunctionCallExpr:
		if x.Name == "merge" {
			for _, part := range x.Args {
				named, others := p.listPassed(&syntax.Expr{Expression: part})
				items, computed = append(items, named...), append(computed, others...)
			}
			return items, computed
		}
	}
	return nil, []*syntax.Expr{with}
}

// add notes the influence of the variables in the expressions, which may be nil.
func (f *influenceFinder) add(found influence, expressions ...*syntax.Expr) {
	for _, x := range expressions {
		if x == nil {
			continue
		}
		for _, ref := range f.p.usesOf(x).refs {
			switch {
			case ref.Root == "var":
				f.variables[ref.Name] |= found
			case ref.Root == "local" && found&^f.locals[ref.Name] != 0:
				f.locals[ref.Name] |= found
				f.add(found, f.p.Local(ref.Name))
			}
		}
	}
}
