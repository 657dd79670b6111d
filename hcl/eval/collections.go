package eval

import (
	"fmt"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
	"github.com/zclconf/go-cty/cty/function/stdlib"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

func collectionFunctions() []Function {
	return []Function{
		{
			Name: "alltrue", Group: "collections", Signature: "alltrue(conditions list(bool)) bool",
			Doc:     "Whether all conditions are true. An empty list yields true.",
			Example: `alltrue([true, false])`, Yields: `false`, Impl: bounded(shortCircuit(cty.False), nil),
		},
		{
			Name: "anytrue", Group: "collections", Signature: "anytrue(conditions list(bool)) bool",
			Doc:     "Whether at least one condition is true. An empty list yields false.",
			Example: `anytrue([true, false])`, Yields: `true`, Impl: bounded(shortCircuit(cty.True), nil),
		},
		{
			Name: "coalesce", Group: "collections", Signature: "coalesce(values...) value",
			Doc:     "The first value that is not null. All values must have the same type.",
			Example: `coalesce(null, "a")`, Yields: `"a"`, Impl: bounded(stdlib.CoalesceFunc, nil),
		},
		{
			Name: "compact", Group: "collections", Signature: "compact(list list(string)) list(string)",
			Doc:     "The list without empty strings and nulls.",
			Example: `compact(["a", "", "b"])`, Yields: `["a", "b"]`, Impl: bounded(stdlib.CompactFunc, nil),
		},
		{
			Name: "concat", Group: "collections", Signature: "concat(lists...) list",
			Doc:     "One list with the elements of all lists, in order.",
			Example: `concat(["a"], ["b", "c"])`, Yields: `["a", "b", "c"]`, Impl: bounded(stdlib.ConcatFunc, nil),
		},
		{
			Name: "contains", Group: "collections", Signature: "contains(list list or set, value) bool",
			Doc:     "Whether the value is an element of the list.",
			Example: `contains(["a", "b"], "b")`, Yields: `true`, Impl: bounded(stdlib.ContainsFunc, nil),
		},
		{
			Name: "distinct", Group: "collections", Signature: "distinct(list) list",
			Doc:     "The list without duplicates, in the same order.",
			Example: `distinct(["a", "b", "a"])`, Yields: `["a", "b"]`, Impl: bounded(stdlib.DistinctFunc, nil),
		},
		{
			Name: "element", Group: "collections", Signature: "element(list, index number) value",
			Doc:     "The element with this index, counted from 0. An index beyond the end wraps around to the beginning.",
			Example: `element(["a", "b"], 3)`, Yields: `"b"`, Impl: bounded(stdlib.ElementFunc, nil),
		},
		{
			Name: "flatten", Group: "collections", Signature: "flatten(list) list",
			Doc:     "The list with all nested lists replaced by their elements, at any depth.",
			Example: `flatten([["a"], ["b", ["c"]]])`, Yields: `["a", "b", "c"]`, Impl: bounded(stdlib.FlattenFunc, nil),
		},
		{
			Name: "keys", Group: "collections", Signature: "keys(map map or object) list(string)",
			Doc:     "The keys of the map, in alphabetical order.",
			Example: `keys({ b = 1, a = 2 })`, Yields: `["a", "b"]`, Impl: bounded(stdlib.KeysFunc, nil),
		},
		{
			Name: "length", Group: "collections", Signature: "length(value list, set, map, object or string) number",
			Doc:     "The number of elements, or of characters in a string.",
			Example: `length(["a", "b"])`, Yields: `2`, Impl: bounded(length(), nil),
		},
		{
			Name: "lookup", Group: "collections", Signature: "lookup(map map or object, key string, default) value",
			Doc:     "The element with this key, or the default if the key is missing or its value is null. Use it for an optional field of JSON.",
			Example: `lookup(jsondecode("{\"ttl\": 30}"), "pause", false)`, Yields: `false`, Impl: bounded(lookup(), nil),
		},
		{
			Name: "merge", Group: "collections", Signature: "merge(maps...) map or object",
			Doc:     "One map with the elements of all maps. If a key occurs more than once, the last value is used.",
			Example: `merge({ a = 1 }, { b = 2 })`, Yields: `{ a = 1, b = 2 }`, Impl: bounded(stdlib.MergeFunc, requireMaps),
		},
		{
			Name: "reverse", Group: "collections", Signature: "reverse(list) list",
			Doc:     "The list in reverse order.",
			Example: `reverse(["a", "b"])`, Yields: `["b", "a"]`, Impl: bounded(stdlib.ReverseListFunc, nil),
		},
		{
			Name: "slice", Group: "collections", Signature: "slice(list, from number, to number) list",
			Doc:     "The elements from index from, counted from 0, up to but not including index to.",
			Example: `slice(["a", "b", "c"], 1, 3)`, Yields: `["b", "c"]`, Impl: bounded(stdlib.SliceFunc, nil),
		},
		{
			Name: "sort", Group: "collections", Signature: "sort(list list(string)) list(string)",
			Doc:     "The strings in alphabetical order, capitals first.",
			Example: `sort(["b", "a"])`, Yields: `["a", "b"]`, Impl: bounded(stdlib.SortFunc, nil),
		},
		{
			Name: "setproduct", Group: "collections", Signature: "setproduct(lists or sets...) list or set",
			Doc:     "All combinations of one element from each argument. The result is a list if all arguments are lists, and else a set.",
			Example: `setproduct(["a", "b"], ["x"])`, Yields: `[["a", "x"], ["b", "x"]]`, Impl: bounded(stdlib.SetProductFunc, checkProduct),
		},
		{
			Name: "setsubtract", Group: "collections", Signature: "setsubtract(a set, b set) set",
			Doc:     "The elements of a that are not in b.",
			Example: `setsubtract(["a", "b"], ["b"])`, Yields: `["a"]`, Impl: bounded(stdlib.SetSubtractFunc, nil),
		},
		{
			Name: "setunion", Group: "collections", Signature: "setunion(sets...) set",
			Doc:     "All elements that are in at least one of the sets.",
			Example: `setunion(["a"], ["a", "b"])`, Yields: `["a", "b"]`, Impl: bounded(stdlib.SetUnionFunc, nil),
		},
		{
			Name: "values", Group: "collections", Signature: "values(map map or object) list",
			Doc:     "The values of the map, in the alphabetical order of their keys.",
			Example: `values({ b = 1, a = 2 })`, Yields: `[2, 1]`, Impl: bounded(stdlib.ValuesFunc, nil),
		},
		{
			Name: "zipmap", Group: "collections", Signature: "zipmap(keys list(string), values list) map or object",
			Doc:     "A map from each key to the value at the same position.",
			Example: `zipmap(["a", "b"], [1, 2])`, Yields: `{ a = 1, b = 2 }`, Impl: bounded(stdlib.ZipmapFunc, checkKeys),
		},
		{
			Name: "one", Group: "collections", Signature: "one(list list or set) value",
			Doc:     "The only element of the list, or null if the list is empty. More than one element is an error.",
			Example: `one(["a"])`, Yields: `"a"`, Impl: bounded(one(), nil),
		},
	}
}

// shortCircuit returns a function that yields decisive if any condition equals
// it, and else its opposite.
func shortCircuit(decisive cty.Value) function.Function {
	return function.New(&function.Spec{
		Params:       []function.Parameter{param("conditions", cty.List(cty.Bool))},
		Type:         function.StaticReturnType(cty.Bool),
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			out := decisive.Not()
			for i, e := range args[0].Elements() {
				switch {
				case e.IsNull():
					return cty.NilVal, function.NewArgErrorf(0, "condition %s is null", diag.Value(i, ""))
				case e.RawEquals(decisive):
					out = decisive
				case !e.IsKnown() && !out.RawEquals(decisive):
					out = cty.UnknownVal(cty.Bool)
				}
			}
			return out, nil
		},
	})
}

func length() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("value")},
		Type: func(args []cty.Value) (cty.Type, error) {
			ty := args[0].Type()
			if ty == cty.DynamicPseudoType || ty == cty.String || ty.IsCollectionType() || ty.IsTupleType() || ty.IsObjectType() {
				return cty.Number, nil
			}
			return cty.NilType, function.NewArgErrorf(0, "a list, a set, a map or a string is needed, and this is %s", TypeName(ty))
		},
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			switch ty := args[0].Type(); {
			case ty.IsObjectType():
				return cty.NumberIntVal(int64(len(ty.AttributeTypes()))), nil
			case ty == cty.DynamicPseudoType:
				return cty.UnknownVal(cty.Number), nil
			case ty == cty.String:
				return stdlib.Strlen(args[0])
			}
			return args[0].Length(), nil
		},
	})
}

func one() function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("list")},
		Type: func(args []cty.Value) (cty.Type, error) {
			ty := args[0].Type()
			switch {
			case ty == cty.DynamicPseudoType:
				return cty.DynamicPseudoType, nil
			case ty.IsListType() || ty.IsSetType():
				return ty.ElementType(), nil
			case ty.IsTupleType() && ty.Length() == 0:
				return cty.DynamicPseudoType, nil
			case ty.IsTupleType() && ty.Length() == 1:
				return ty.TupleElementType(0), nil
			case ty.IsTupleType():
				return cty.NilType, function.NewArgErrorf(0, "there are %d elements, but at most one is allowed", ty.Length())
			}
			return cty.NilType, function.NewArgErrorf(0, "a list or a set is needed, and this is %s", TypeName(ty))
		},
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			if !args[0].IsKnown() {
				return cty.UnknownVal(ret), nil
			}
			n := args[0].Length()
			switch {
			case !n.IsKnown():
				return cty.UnknownVal(ret), nil
			case n.RawEquals(cty.Zero):
				return cty.NullVal(ret), nil
			case !n.RawEquals(cty.NumberIntVal(1)):
				return cty.NilVal, function.NewArgErrorf(0, "there are %s elements, but at most one is allowed", diag.Value(n, ""))
			}
			return args[0].AsValueSlice()[0], nil
		},
	})
}

// checkKeys refuses null keys, since the library's zipmap panics on them.
func checkKeys(args []cty.Value) error {
	if len(args) == 0 || args[0].IsNull() || !args[0].IsKnown() || !args[0].CanIterateElements() {
		return nil
	}
	for i, k := range args[0].Elements() {
		if k.IsNull() {
			return function.NewArgErrorf(0, "key %s is null", diag.Value(i, ""))
		}
	}
	return nil
}

// requireMaps is for cty's merge, which checks no argument after a null without a type.
func requireMaps(args []cty.Value) error {
	for i, a := range args {
		if ty := a.Type(); ty != cty.DynamicPseudoType && !ty.IsMapType() && !ty.IsObjectType() {
			return function.NewArgErrorf(i, "a map or an object is needed, and this is %s", TypeName(ty))
		}
	}
	return nil
}

// checkProduct refuses a product that would use up the memory before its size is checked.
func checkProduct(args []cty.Value) error {
	const most = 100_000
	count := 1
	for _, a := range args {
		if a.IsKnown() && !a.IsNull() && a.CanIterateElements() {
			count = min(count*a.LengthInt(), most+1)
		}
	}
	if count > most {
		return fmt.Errorf("there would be more than %d combinations, the maximum", most)
	}
	return nil
}
