package enginetest

import (
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// CheckSpec tests what the commands read from a type's Spec, without running a task:
//
//   - It says what its Effect is and Where it runs. Only the engine's own types have a Role.
//   - Every argument and result has a doc tag, for the command explain.
//   - Writes, Sets and Declares name arguments, and Aside names results that are strings.
//   - The result problems is a list of strings. A Remedy needs that result.
//   - Its usual time is below its Timeout.
func CheckSpec(t testing.TB, typ *engine.Type) {
	t.Helper()
	expect := func(holds bool, format string, args ...any) {
		t.Helper()
		if !holds {
			t.Errorf("Spec of %s: "+format, append([]any{typ.Name}, args...)...)
		}
	}
	expect(typ.Effect != "" && typ.Where != "", "Effect or Where is missing")
	expect(typ.Role == engine.RoleOf(typ.Name), "only the engine's own types have a Role")
	expect(typ.UsualOf(cty.NilVal).Seconds <= typ.Timeout.Seconds(), "its usual time is above its Timeout")
	var args []string
	for _, a := range typ.Args {
		args = append(args, a.Name)
		expect(a.Doc != "", "the argument %s has no doc tag", a.Name)
	}
	for _, r := range typ.Results {
		expect(r.Doc != "", "the result %s has no doc tag", r.Name)
	}
	for _, name := range slices.Concat(typ.Writes, typ.Sets, typ.Declares) {
		expect(slices.Contains(args, name), "Writes, Sets or Declares names %s, which is not an argument", name)
	}
	results := typ.ResultType().AttributeTypes()
	for _, name := range typ.Aside {
		expect(results[name].Equals(cty.String), "Aside names %s, which is not a result of type string", name)
	}
	if problems, ok := results["problems"]; ok || typ.Remedy != "" {
		expect(problems.Equals(cty.List(cty.String)), "the result problems must be a list of strings")
	}
}
