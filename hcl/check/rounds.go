package check

import (
	"maps"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// convertLoopValues checks the value of for_each. It must have an order and keys.
func convertLoopValues(x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	bad := func(format string, args ...any) (cty.Value, engine.Diagnostics) {
		return cty.NilVal, single(diag.New(diag.BadLoop, "Invalid for_each value", x.Range(), x.Place, format, args...))
	}
	const form = "for_each takes a list of strings, a list of objects with a name, or a map"
	plain, marks := v.Unmark()
	ty := plain.Type()
	switch {
	case plain.IsNull():
		return cty.NilVal, nullFinding(x, x.Name)
	case len(marks) > 0:
		return cty.NilVal, shownSecretFinding(x, "The value of for_each")
	case ty == cty.DynamicPseudoType, ty.IsMapType(), ty.IsObjectType():
		return v, nil
	case ty.IsSetType():
		return bad("A set has no order, and %s. Write a list.", form)
	case ty.IsListType():
		if !hasRoundKey(ty.ElementType()) {
			return bad("This is %s, and %s.", eval.TypeName(ty), form)
		}
	case ty.IsTupleType():
		for _, e := range ty.TupleElementTypes() {
			if !hasRoundKey(e) {
				return bad("This list contains %s, and %s.", eval.TypeName(e), form)
			}
		}
	default:
		return bad("This is %s, and %s.", eval.TypeName(ty), form)
	}
	if !plain.IsKnown() {
		return v, nil
	}
	return v, checkRoundKeys(x, plain)
}

// hasRoundKey reports whether elements of this type have a key for their round.
func hasRoundKey(ty cty.Type) bool {
	if ty.IsObjectType() && ty.HasAttribute("name") {
		ty = ty.AttributeType("name")
	}
	return ty == cty.String || ty == cty.DynamicPseudoType
}

// checkRoundKeys checks the known keys of a list for for_each.
func checkRoundKeys(x *syntax.Expr, list cty.Value) engine.Diagnostics {
	seen := map[string]bool{}
	for _, k := range list.Elements() {
		if plain, _ := k.Unmark(); plain.Type().IsObjectType() && plain.IsKnown() && !plain.IsNull() {
			k = plain.GetAttr("name")
		}
		if k.IsMarked() && k.Type() == cty.String {
			return shownSecretFinding(x, "A key of for_each")
		}
		k, _ = k.Unmark()
		if !k.IsKnown() {
			continue
		}
		if k.IsNull() {
			return nullFinding(x, "A key of for_each")
		}
		if k.Type() != cty.String {
			continue
		}
		if seen[k.AsString()] {
			return single(diag.New(diag.BadLoop, "Key given twice", x.Range(), x.Place,
				"for_each has the key %q twice, and keys must be unique because they name the results. Remove one, for example with distinct().", k.AsString()))
		}
		seen[k.AsString()] = true
	}
	return nil
}

// UnknownEach returns the value of each in the rounds of a loop over v.
func UnknownEach(v cty.Value) cty.Value {
	_, value := elementOf(v)
	if eval.IsSensitive(v) {
		value = eval.MarkSensitive(value)
	}
	return cty.ObjectVal(map[string]cty.Value{"key": cty.UnknownVal(cty.String).RefineNotNull(), "value": value})
}

// elementOf returns an unknown element of a collection, with its key.
func elementOf(coll cty.Value) (key, elem cty.Value) {
	coll, marks := coll.Unmark()
	key, elem = cty.UnknownVal(cty.Number), cty.DynamicVal
	switch ty := coll.Type(); {
	case ty.IsMapType():
		key, elem = cty.UnknownVal(cty.String), cty.UnknownVal(ty.ElementType())
	case ty.IsObjectType():
		types := slices.Collect(maps.Values(ty.AttributeTypes()))
		key, elem = cty.UnknownVal(cty.String), cty.UnknownVal(commonType(types))
	case ty.IsListType(), ty.IsSetType():
		elem = cty.UnknownVal(ty.ElementType())
	case ty.IsTupleType():
		elem = cty.UnknownVal(commonType(ty.TupleElementTypes()))
	default:
		key = cty.DynamicVal
	}
	return key.WithMarks(marks), elem.WithMarks(marks)
}

// commonType returns the type that all of these equal, or cty.DynamicPseudoType.
func commonType(types []cty.Type) cty.Type {
	if len(types) == 0 || slices.ContainsFunc(types, func(t cty.Type) bool { return !t.Equals(types[0]) }) {
		return cty.DynamicPseudoType
	}
	return types[0]
}
