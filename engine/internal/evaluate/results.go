package evaluate

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// WithStatus adds the status that every task has to its type's results.
func WithStatus(results cty.Value, status outcome.Status) cty.Value {
	attrs := Attributes(results)
	attrs["status"] = cty.StringVal(string(status))
	return cty.ObjectVal(attrs)
}

// WithConfirmation sets the result confirmation of a question with these arguments, if its type has that result.
// A plan knows it too, because no later task runs unless the operator has typed the text.
func WithConfirmation(results, args cty.Value) cty.Value {
	const name = "confirmation"
	typed, _ := args.GetAttr("typed").Unmark()
	if !hasAttribute(results, name) || !typed.IsKnown() {
		return results
	}
	attrs := Attributes(results)
	attrs[name] = cty.StringVal("")
	if !typed.IsNull() {
		attrs[name] = cty.StringVal(engine.Confirmation(typed.AsString()))
	}
	return cty.ObjectVal(attrs)
}

// NullResults returns the results of a round that did not run: typed nulls, and its status.
func NullResults(t *engine.Task, status outcome.Status) cty.Value {
	attrs := map[string]cty.Value{}
	for name, ty := range ResultTypes(t) {
		attrs[name] = cty.NullVal(ty)
	}
	attrs["status"] = cty.StringVal(string(status))
	return cty.ObjectVal(attrs)
}

// SkippedResults returns the results of a task that did not run.
func SkippedResults(t *engine.Task) cty.Value {
	if t.Looping() {
		return LoopResults(t, nil, nil)
	}
	return NullResults(t, outcome.Skipped)
}

// UnknownResults returns the results of a round that may be skipped: unknown, and perhaps null.
func UnknownResults(t *engine.Task) cty.Value {
	attrs := map[string]cty.Value{"status": cty.UnknownVal(cty.String)}
	for name, ty := range ResultTypes(t) {
		attrs[name] = cty.UnknownVal(ty)
	}
	return cty.ObjectVal(attrs)
}

// PlannedResults returns the results of a round that will run: unknown, and not null.
func PlannedResults(t *engine.Task) cty.Value {
	attrs := map[string]cty.Value{}
	for _, r := range t.Type.Results {
		attrs[r.Name] = r.Unknown()
	}
	return cty.ObjectVal(attrs)
}

// ResultTypes returns the types of the task's results without status; for a call, the types
// of the called playbook's outputs.
func ResultTypes(t *engine.Task) map[string]cty.Type {
	if t.Call != nil {
		return t.Call.Outputs
	}
	types := map[string]cty.Type{}
	for _, r := range t.Type.Results {
		types[r.Name] = r.Type
	}
	return types
}

// CallValues returns the values that a call passes to the called playbook.
func CallValues(args cty.Value) cty.Value {
	args, _ = args.Unmark()
	if hasAttribute(args, "with") {
		if with := args.GetAttr("with"); !with.IsNull() {
			return with
		}
	}
	return cty.EmptyObjectVal
}

// UniformResults returns the results of a loop whose rounds all have the results v.
func UniformResults(t *engine.Task, keys []string, v cty.Value) cty.Value {
	results := map[string]cty.Value{}
	for _, key := range keys {
		results[key] = v
	}
	return LoopResults(t, keys, results)
}

// LoopResults returns the results of a looping task: a map by key, or an object if the
// results of the rounds differ in type, as those of calls may.
func LoopResults(t *engine.Task, keys []string, results map[string]cty.Value) cty.Value {
	if len(keys) == 0 {
		if t.Call != nil {
			return cty.EmptyObjectVal
		}
		return cty.MapValEmpty(t.Type.ResultType())
	}
	attrs := map[string]cty.Value{}
	same := true
	for _, k := range keys {
		attrs[k] = results[k]
		same = same && results[k].Type().Equals(results[keys[0]].Type())
	}
	if same {
		return cty.MapVal(attrs)
	}
	return cty.ObjectVal(attrs)
}

// UnknownTaskResults returns the results of a task of which nothing is known, not even the keys of its loop.
func UnknownTaskResults(t *engine.Task) cty.Value {
	if !t.Looping() {
		return UnknownResults(t)
	}
	if t.Call != nil {
		return cty.DynamicVal
	}
	return cty.UnknownVal(cty.Map(t.Type.ResultType())).RefineNotNull()
}

// MatchesPlan reports whether now matches planned: its known parts must be equal, its
// unknown parts may have any value.
func MatchesPlan(planned, now cty.Value) bool {
	planned, _ = planned.Unmark()
	now, _ = now.Unmark()
	switch {
	case !planned.IsKnown():
		return true
	case !now.IsKnown():
		return false
	case planned.IsNull() || now.IsNull():
		return planned.IsNull() && now.IsNull()
	case !planned.CanIterateElements() || !now.CanIterateElements():
		return planned.RawEquals(now)
	case planned.Type().IsSetType():
		a, _ := planned.UnmarkDeep()
		b, _ := now.UnmarkDeep()
		return !a.IsWhollyKnown() || a.RawEquals(b)
	case planned.LengthInt() != now.LengthInt():
		return false
	}
	a, b := planned.ElementIterator(), now.ElementIterator()
	for a.Next() && b.Next() {
		ak, av := a.Element()
		bk, bv := b.Element()
		if !ak.RawEquals(bk) || !MatchesPlan(av, bv) {
			return false
		}
	}
	return true
}

// DifferingAttributes returns the names of the attributes that do not match the plan.
func DifferingAttributes(planned, now cty.Value) []string {
	if planned == cty.NilVal || now == cty.NilVal {
		return nil
	}
	planned, _ = planned.Unmark()
	now, _ = now.Unmark()
	return lists.Filter(slices.Sorted(maps.Keys(planned.Type().AttributeTypes())), func(name string) bool {
		return name != "status" && now.Type().HasAttribute(name) && !MatchesPlan(planned.GetAttr(name), now.GetAttr(name))
	})
}

func hasAttribute(v cty.Value, name string) bool {
	return v.IsKnown() && !v.IsNull() && v.Type().IsObjectType() && v.Type().HasAttribute(name)
}

// Attributes returns those of an object, which may be marked. The map is never nil.
func Attributes(object cty.Value) map[string]cty.Value {
	attrs := map[string]cty.Value{}
	for name := range object.Type().AttributeTypes() {
		attrs[name] = object.GetAttr(name)
	}
	return attrs
}

// ListUnknown returns the names of the attributes of an object that are not wholly known, sorted.
func ListUnknown(object cty.Value) []string {
	names := slices.Sorted(maps.Keys(object.Type().AttributeTypes()))
	return lists.Filter(names, func(name string) bool { return !object.GetAttr(name).IsWhollyKnown() })
}
