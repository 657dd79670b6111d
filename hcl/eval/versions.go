package eval

import (
	"github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

func versionFunctions() []Function {
	return []Function{{
		Name: "version_matches", Group: "versions", Signature: "version_matches(version string, constraint string) bool",
		Doc:     "Whether the version meets the constraint. The operators are >=, >, <=, <, =, != and ~>; commas separate several constraints, and all must be met. A pre-release counts as its release, unless the constraint names a pre-release.",
		Example: `version_matches("3.5.9", ">= 3.4, < 4.0")`, Yields: `true`, Impl: bounded(versionMatches(), nil),
	}, {
		Name: "version_minor", Group: "versions", Signature: "version_minor(version string) string",
		Doc:     "The minor version: the first two numbers, without a v before them. A pre-release counts as its release.",
		Example: `version_minor("v3.6.0-rc.1")`, Yields: `"3.6"`, Impl: bounded(versionMinor(), nil),
	}}
}

var minorRelease = lazyregexp.New(`^v?(\d+\.\d+)(\.\d\S*)?$`)

func versionMinor() function.Function {
	return pureFunction(cty.String, func(args []cty.Value) (cty.Value, error) {
		m := minorRelease.FindStringSubmatch(args[0].AsString())
		if m == nil {
			return cty.NilVal, function.NewArgErrorf(0, "%s is not a version such as 3.6 or 3.6.16", quote(args[0].AsString()))
		}
		return cty.StringVal(m[1]), nil
	}, param("version", cty.String))
}

func versionMatches() function.Function {
	return pureFunction(cty.Bool, func(args []cty.Value) (cty.Value, error) {
		v, err := version.NewVersion(args[0].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(0, "%s is not a version", quote(args[0].AsString()))
		}
		cs, err := version.NewConstraint(args[1].AsString())
		if err != nil {
			return cty.NilVal, function.NewArgErrorf(1, "%s is not a version constraint; write for example \">= 3.4, < 4.0\"", quote(args[1].AsString()))
		}
		for _, c := range cs {
			if !c.Check(v) && (c.Prerelease() || !c.Check(v.Core())) {
				return cty.False, nil
			}
		}
		return cty.True, nil
	}, param("version", cty.String), param("constraint", cty.String))
}
