package eval

import (
	"math/big"

	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function"

	"github.com/etcdplay/etcdplay/hcl/clct"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

func clctFunctions() []Function {
	const of = "The attributes of the object are the keys of the section etcd of a Container Linux Config, including version; null values are left out. It is an error if this version of etcd does not have a key, or would not start with the settings."
	return []Function{
		{
			Name: "clct::dropin", Group: "clct::", Signature: "clct::dropin(etcd object) string",
			Doc:     "The systemd drop-in that the Container Linux Config Transpiler generates from these settings. % and $ in values are escaped, so that systemd does not expand them. " + of,
			Example: `clct::dropin({ name = "node4" })`,
			Yields:  `"[Service]\nExecStart=\nExecStart=/usr/lib/coreos/etcd-wrapper $ETCD_OPTS \\\n  --name=\"node4\""`,
			Impl:    bounded(settingsFunction(escapedDropin), nil),
		},
		{
			Name: "clct::config", Group: "clct::", Signature: "clct::config(etcd object) string",
			Doc:     "A Container Linux Config with these settings, for provisioning a machine. % and $ in values are doubled: systemd needs that, and the transpiler does not do it. " + of,
			Example: `clct::config({ name = "node4", initial_cluster_state = "existing" })`,
			Yields:  `"etcd:\n  name: \"node4\"\n  initial_cluster_state: \"existing\"\n"`,
			Impl:    bounded(settingsFunction(func(c *clct.Config) (string, error) { return c.YAML(), nil }), nil),
		},
		{
			Name: "butane::config", Group: "butane::", Signature: "butane::config(etcd object) string",
			Doc:     "A Butane config for Flatcar that contains the drop-in of clct::dropin, since Butane has no section etcd. " + of,
			Example: `length(split("\n", butane::config({ name = "node4" })))`, Yields: "14",
			Impl: bounded(settingsFunction(func(c *clct.Config) (string, error) {
				dropin, err := escapedDropin(c)
				return clct.Butane(dropin), err
			}), nil),
		},
	}
}

func escapedDropin(c *clct.Config) (string, error) {
	dropin, found := c.Dropin(clct.Rendering{Escape: true})
	if found.HasErrors() {
		return "", inputErrorf("a value in braces depends on the platform, which is not known here; write the value itself")
	}
	return dropin, nil
}

// settingsFunction returns a function that takes an object with the keys of the
// etcd section as its attributes.
func settingsFunction(write func(*clct.Config) (string, error)) function.Function {
	return function.New(&function.Spec{
		Params: []function.Parameter{anyParam("etcd")},
		Type: func(args []cty.Value) (cty.Type, error) {
			if ty := args[0].Type(); !ty.IsObjectType() && ty != cty.DynamicPseudoType {
				return cty.NilType, function.NewArgErrorf(0, "an object is needed, and this is %s", TypeName(ty))
			}
			return cty.String, nil
		},
		RefineResult: notNull,
		Impl: func(args []cty.Value, _ cty.Type) (cty.Value, error) {
			if !args[0].IsWhollyKnown() {
				return cty.UnknownVal(cty.String), nil
			}
			version, values, err := readSettings(args[0])
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			c, err := clct.New(clct.Flatcar, version, values)
			if err != nil {
				return cty.NilVal, function.NewArgError(0, inputError(err.Error()))
			}
			s, err := write(c)
			if err != nil {
				return cty.NilVal, function.NewArgError(0, err)
			}
			return cty.StringVal(s), nil
		},
	})
}

// readSettings splits an object, all of whose values are known, into the
// version and the other settings.
func readSettings(v cty.Value) (version string, values map[string]any, err error) {
	values = map[string]any{}
	for _, name := range attributeNames(v.Type()) {
		switch a := v.GetAttr(name); {
		case a.IsNull():
		case name == "version" && a.Type() == cty.String:
			version = a.AsString()
		case name == "version":
			return "", nil, inputError("version must be a string such as \"3.3.1\"")
		case a.Type() == cty.String:
			values[name] = a.AsString()
		case a.Type() == cty.Bool:
			values[name] = a.True()
		case a.Type() == cty.Number:
			n, acc := a.AsBigFloat().Int64()
			if acc != big.Exact {
				return "", nil, inputErrorf("%s: %s is not a whole number, or is too large", name, diag.Value(a, ""))
			}
			values[name] = n
		default:
			return "", nil, inputErrorf("%s: a string, a number or a bool is needed, and this is %s", name, TypeName(a.Type()))
		}
	}
	return version, values, nil
}
