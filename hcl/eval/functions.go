package eval

import (
	"slices"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"
)

// Function is one function of the language, with the text that explain shows.
type Function struct {
	Name      string // "join", "etcd::quorum"
	Group     string // heading in the reference
	Signature string // "join(separator string, list list(string)) string"
	Doc       string // one paragraph
	Example   string // a call
	Yields    string // result of the example, as an expression; "" if it depends on files
	Impl      function.Function
}

// Functions lists every function of the language, by group and in the order in
// which explain shows them. They are pure: the same arguments yield the same
// value, also when a run is resumed. The templatefile in this list returns an
// error for every call; Table has one that reads files.
func Functions() []Function {
	return slices.Concat(
		stringFunctions(),
		collectionFunctions(),
		numberFunctions(),
		typeFunctions(),
		encodingFunctions(),
		fileFunctions(nil, ""),
		versionFunctions(),
		sizeFunctions(),
		timeFunctions(),
		netFunctions(),
		etcdFunctions(),
		decisionFunctions(),
		restoreFunctions(),
		systemdFunctions(),
		clctFunctions(),
	)
}

// Table returns the functions for the expressions of a file in dir, by name.
// The paths given to templatefile are relative to dir. If files is nil, a call
// of templatefile is an error.
func Table(files *Templates, dir string) map[string]function.Function {
	table := map[string]function.Function{}
	for _, f := range slices.Concat(Functions(), fileFunctions(files, dir)) {
		table[f.Name] = f.Impl
	}
	return table
}

// RefusedFunctions lists functions of other tools that this language leaves out
// on purpose, each with a sentence that says what to use instead.
func RefusedFunctions() map[string]string {
	return map[string]string{
		"timestamp":      "Use run.started_at, which stays the same when a run is resumed.",
		"plantimestamp":  "Use run.started_at, which stays the same when a run is resumed.",
		"uuid":           "Use run.id, which stays the same when a run is resumed.",
		"env":            "Declare a variable, and set it with the environment variable ETCDPLAY_VAR_name.",
		"fileexists":     "Use a task of type stat.",
		"try":            "It would hide misspelled names. Test with can, or give a default with coalesce or lookup.",
		"title":          "Write the text with its capitals.",
		"toset":          "Write convert(value, set(string)).",
		"tolist":         "Write convert(value, list(string)).",
		"tomap":          "Write convert(value, map(string)).",
		"templatestring": "Use templatefile, or a string with ${...} in it.",
		"range":          "Write the numbers as a list, for example [0, 1, 2].",
		"random":         "Values must stay the same when a run is resumed. Use run.id or a variable.",
	}
}

// param returns a parameter of type ty. The function is not called with null,
// unknown or marked arguments: cty handles them.
func param(name string, ty cty.Type) function.Parameter {
	return function.Parameter{Name: name, Type: ty}
}

// anyParam returns a parameter that takes a value of any type, known or
// unknown.
func anyParam(name string) function.Parameter {
	return function.Parameter{Name: name, Type: cty.DynamicPseudoType, AllowUnknown: true, AllowDynamicType: true}
}

// pureFunction returns a function that calls impl only if all arguments are
// wholly known, and that never yields null.
func pureFunction(ret cty.Type, impl func(args []cty.Value) (cty.Value, error), params ...function.Parameter) function.Function {
	return function.New(&function.Spec{
		Params:       params,
		Type:         function.StaticReturnType(ret),
		RefineResult: notNull,
		Impl: func(args []cty.Value, ret cty.Type) (cty.Value, error) {
			if !allKnown(args) {
				return cty.UnknownVal(ret), nil
			}
			return impl(args)
		},
	})
}

func allKnown(args []cty.Value) bool {
	return !slices.ContainsFunc(args, func(a cty.Value) bool { return !a.IsWhollyKnown() })
}

func notNull(b *cty.RefinementBuilder) *cty.RefinementBuilder { return b.NotNull() }
