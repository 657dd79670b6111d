package check

import (
	"cmp"
	"errors"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

func (c *checker) declareVariables() {
	for _, v := range c.Playbook.Variables {
		d := &Variable{Variable: v, Type: cty.DynamicPseudoType}
		c.out.Variables = append(c.out.Variables, d)
		if c.out.variables[v.Name] == nil {
			c.out.variables[v.Name] = d
		}
		if v.Type == nil {
			d.Default = cty.DynamicVal // its type is not known
			continue
		}
		ty, defaults, found := eval.TypeExpr(v.Type.Expression)
		c.addAll(found, v.Type.Place)
		if found.HasErrors() {
			d.Default = cty.DynamicVal
			continue
		}
		d.Type, d.Defaults = ty, defaults
		if v.Default != nil {
			d.Default = c.defaultValue(d)
		}
	}
}

// defaultValue returns the default, converted; cty.DynamicVal if it is wrong.
func (c *checker) defaultValue(v *Variable) cty.Value {
	x := v.Variable.Default
	if refs := scope.Variables(x.Expression); len(refs) > 0 {
		detail := "A default is read before any name has a value, so it cannot use references. Write a literal value, or use a local instead of the variable."
		if v.Preset {
			detail = "A preset is a default, which is read before any name has a value, so it cannot use references. Write a literal value."
		}
		detail = cmp.Or(noHostInDefault(v), detail)
		c.add(diag.New(diag.NoReference, "Constant required", refs[0].SourceRange(), x.Place, "%s", detail))
		return cty.DynamicVal
	}
	val, ok := c.checkExpression(x, nameScope{before: -1, what: "a default"}, Anything)
	if !ok {
		return cty.DynamicVal
	}
	given := val
	val, err := Assign(v, val)
	if err != nil {
		if text := noHostInDefault(v); text != "" && !given.IsNull() {
			err = valueError(text)
		}
		c.add(diag.New(diag.VariableValue, "Unsuitable value for variable", x.Range(), x.Place, "%s", err.Error()))
		return cty.DynamicVal
	}
	return val
}

// noHostInDefault says what to do instead of naming a host in a default; "" if the variable
// takes none.
func noHostInDefault(v *Variable) string {
	const why = "is read before the inventory, so it cannot name a host. "
	one := v.Type.Equals(eval.HostType)
	switch {
	case v.Preset && (one || v.Type.Equals(cty.List(eval.HostType))):
		return "A preset " + why + "Name it when the playbook runs, with --var " + v.Name + "=HOST, or in a file for --vars-file."
	case one:
		return "A default " + why + "Write default = null, and use coalesce(var." + v.Name + ", host[\"NAME\"])."
	}
	return ""
}

// valueError says in sentences why a value is wrong.
type valueError string

func (e valueError) Error() string { return string(e) }

// Assign converts a value to the type of a variable. The error is a sentence that starts
// with the name of the variable.
func Assign(v *Variable, val cty.Value) (cty.Value, error) {
	out, err := eval.Strict(val, v.Type, v.Defaults)
	if err != nil {
		if te, ok := errors.AsType[*eval.TypeError](err); ok && len(te.Path) > 0 {
			return cty.NilVal, valueError("var." + v.Name + err.Error())
		}
		return cty.NilVal, valueError("var." + v.Name + ": " + err.Error())
	}
	if isNull(out) && !v.Nullable {
		return cty.NilVal, valueError("var." + v.Name + " must not be null. Give it a value, or write nullable = true in its block.")
	}
	if v.Sensitive {
		out = eval.MarkSensitive(out)
	}
	return out, nil
}

// Unknown returns an unknown value of the variable's type, sensitive if the variable is.
func (v *Variable) Unknown() cty.Value {
	u := cty.UnknownVal(v.Type.WithoutOptionalAttributesDeep())
	if !v.Nullable && v.Type != cty.DynamicPseudoType {
		u = u.RefineNotNull()
	}
	if v.Sensitive {
		u = eval.MarkSensitive(u)
	}
	return u
}

// checkCondition checks both parts of a condition.
func (c *checker) checkCondition(x *syntax.Condition, at nameScope) {
	c.checkOptional(x.Condition, at, Condition)
	c.checkOptional(x.Message, at, Message)
}
