package hcl

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// arguments evaluates the arguments of a task.
type arguments struct {
	bindings *bindings
	task     *check.Task
}

func (a *arguments) Expr(name string) engine.Expr {
	return a.bindings.engineExpr(a.task.Arg(name), check.Anything)
}

func (a *arguments) Bind(s *engine.Scope) (cty.Value, engine.Diagnostics) {
	attrs := make(map[string]cty.Value, len(a.task.Type.Args))
	var found engine.Diagnostics
	for _, arg := range a.task.Type.Args {
		x := a.task.Arg(arg.Name)
		if x == nil {
			attrs[arg.Name] = cty.NullVal(arg.Type)
			if arg.OfCluster {
				attrs[arg.Name] = a.bindings.on(s).roots["cluster"].GetAttr(arg.Name)
			}
			continue
		}
		e := a.bindings.newExpr(x, check.Anything)
		if a.task.Type.Role == engine.Calls && arg.Name == "with" {
			v, ds := a.calleeValues(e, s)
			found = append(found, ds...)
			attrs[arg.Name] = v
			continue
		}
		v, ds := e.evaluate(s)
		if !ds.HasErrors() {
			v, ds = check.ConvertArgument(a.task.Type, arg, x, v)
			e.explainNull(ds, s)
		}
		if ds.HasErrors() {
			v = cty.UnknownVal(arg.Type)
		}
		found = append(found, ds...)
		attrs[arg.Name] = v
	}
	return cty.ObjectVal(attrs), diag.Sort(found)
}

// calleeValues returns the values that a call gives to the variables of a playbook,
// converted to their types. Variables without a value are absent.
func (a *arguments) calleeValues(e *expr, s *engine.Scope) (cty.Value, engine.Diagnostics) {
	values := map[string]cty.Value{}
	var found engine.Diagnostics
	items, ok := check.CallItems(e.x)
	if !ok {
		v, ds := e.evaluate(s)
		if ds.HasErrors() {
			return cty.DynamicVal, ds
		}
		plain, marks := v.Unmark()
		if !plain.IsKnown() || plain.IsNull() || !plain.Type().IsObjectType() {
			return v, nil
		}
		for name, val := range plain.AsValueMap() {
			found = append(found, a.assignVariable(e, name, val.WithMarks(marks), values)...)
		}
		return cty.ObjectVal(values), found
	}
	for _, i := range items {
		item := a.bindings.newExpr(i, check.Anything)
		v, ds := item.evaluate(s)
		if ds.HasErrors() {
			found = append(found, ds...)
			continue
		}
		ds = a.assignVariable(item, i.Name, v, values)
		item.explainNull(ds, s)
		found = append(found, ds...)
	}
	return cty.ObjectVal(values), found
}

func (a *arguments) assignVariable(e *expr, name string, v cty.Value, values map[string]cty.Value) engine.Diagnostics {
	variable := a.task.Callee.Variable(name)
	if variable == nil {
		return nil // reported by package check
	}
	out, err := check.Assign(variable, v)
	if err != nil {
		code := diag.VariableValue
		if plain, _ := v.Unmark(); plain.IsNull() {
			code = diag.NullValue
		}
		return engine.Diagnostics{diag.New(code, "Unsuitable value for variable", e.x.Range(), e.x.Place, "%s", err.Error())}
	}
	values[name] = out
	return nil
}
