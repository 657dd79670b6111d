package hcl

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
)

// A loop that was not reached has no keys, and its for_each may need results that do not exist. So its results are an
// empty map, in which every round that an expression selects by key is a skipped one.

// round is one round of a looping task.
type round struct{ task, key string }

// evaluate returns the value of an expression with these references.
func (v valueSource) evaluate(x hclsyntax.Expression, refs []scope.Reference) (cty.Value, hcl.Diagnostics) {
	for {
		ctx, found := v.evalContext(refs)
		if found.HasErrors() {
			return cty.DynamicVal, found
		}
		value, found := eval.Evaluate(x, ctx)
		if !v.addSkippedRounds(found) {
			return value, found
		}
	}
}

// addSkippedRounds adds the rounds that an evaluation has missed in loops without any. It reports whether one is new.
func (v *valueSource) addSkippedRounds(found hcl.Diagnostics) (added bool) {
	for _, d := range found {
		missed, ok := findSelectedRound(d)
		if !ok || v.skipped[missed] || !v.hasNoRounds(missed.task) {
			continue
		}
		if v.skipped == nil {
			v.skipped = map[round]bool{}
		}
		v.skipped[missed], added = true, true
	}
	return added
}

// findSelectedRound returns the round that the expression of a diagnostic selects, as task.NAME[KEY] does.
func findSelectedRound(d *hcl.Diagnostic) (r round, ok bool) {
	var steps hcl.Traversal
	switch x := d.Expression.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		steps = x.Traversal
	case *hclsyntax.IndexExpr:
		collection, isName := x.Collection.(*hclsyntax.ScopeTraversalExpr)
		key, found := x.Key.Value(d.EvalContext)
		if !isName || found.HasErrors() || key.IsMarked() {
			return r, false
		}
		steps = hcl.TraversalJoin(collection.Traversal, hcl.Traversal{hcl.TraverseIndex{Key: key}})
	}
	if len(steps) < 3 || steps.RootName() != "task" {
		return r, false
	}
	task, hasTask := scope.StepName(steps[1])
	key, hasKey := scope.StepName(steps[2])
	return round{task, key}, hasTask && hasKey
}

func (v valueSource) hasNoRounds(task string) bool {
	t := v.playbook.Task(task)
	if t == nil || !t.Looping() {
		return false
	}
	results, _ := v.taskResults(task).Unmark()
	return results.IsKnown() && !results.IsNull() && results.LengthInt() == 0
}

// withSkippedRounds returns the results of a task, or the skipped rounds that were selected if it has none.
func (v valueSource) withSkippedRounds(task string) cty.Value {
	rounds := map[string]cty.Value{}
	for r := range v.skipped {
		if r.task == task {
			rounds[r.key] = v.skippedResults(task)
		}
	}
	if len(rounds) == 0 {
		return v.taskResults(task)
	}
	return cty.MapVal(rounds)
}

// skippedResults returns the results of one skipped round of a looping task.
func (v valueSource) skippedResults(task string) cty.Value {
	results := map[string]cty.Value{}
	if loop := v.playbook.NullResults(v.playbook.Task(task)).Type(); loop.IsMapType() {
		for name, ty := range loop.ElementType().AttributeTypes() {
			results[name] = cty.NullVal(ty)
		}
	}
	results["status"] = cty.StringVal("skipped")
	return cty.ObjectVal(results)
}
