package evaluate

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// MayDifferFromPlan reports whether a task may run with other arguments than its plan has. A run and the comparison
// with a saved plan both follow this rule. args may be marked or partly unknown, and is cty.NilVal if the plan has none.
//
// A message may differ. So may the arguments of a task that waits: the task changes nothing, and what it waits for
// follows from readings that change by themselves, such as the storage version of a member that has just started.
func MayDifferFromPlan(t *engine.Type, args cty.Value) bool {
	if t.Purpose == engine.Informs {
		return true
	}
	return args != cty.NilVal && t.Waits(args)
}

// ListVarying returns the names of the arguments that may differ from the plan's, also where the others may not.
func ListVarying(t *engine.Type) (names []string) {
	for _, a := range t.Args {
		if a.Varies {
			names = append(names, a.Name)
		}
	}
	return names
}
