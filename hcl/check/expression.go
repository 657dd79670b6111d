package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// checkExpression checks an expression and converts its value to a form. Parts of the
// value that the text alone does not decide are unknown. If anything is wrong, ok is
// false and the value cty.DynamicVal.
func (c *checker) checkExpression(x *syntax.Expr, at nameScope, f Form) (v cty.Value, ok bool) {
	v, ok = c.evaluate(x, scope.References(x.Expression), at)
	if !ok {
		return cty.DynamicVal, false
	}
	v, found := f.Convert(x, v)
	c.found = append(c.found, found...)
	if found.HasErrors() {
		return cty.DynamicVal, false
	}
	return v, true
}

func (c *checker) evaluate(x *syntax.Expr, refs []scope.Reference, at nameScope) (cty.Value, bool) {
	good := c.checkReferences(x, refs, at)
	if !c.checkFunctions(x) || !good {
		return cty.DynamicVal, false
	}
	ctx, _ := scope.Context(c.Folders[x.File].Functions, refs, unknownValues{c, at, refs})
	v, found := eval.Evaluate(x.Expression, ctx)
	if found.HasErrors() {
		ds := EvaluationFindings(found, x.Place)
		adviseTextJoin(x, ds)
		c.found = append(c.found, ds...)
		return cty.DynamicVal, false
	}
	w := &walker{c: c, x: x, contexts: []*hcl.EvalContext{ctx}, good: true}
	scope.Walk(x.Expression, w)
	return v, w.good
}

// adviseTextJoin adds to a finding about a string next to a + how to join strings.
func adviseTextJoin(x *syntax.Expr, ds engine.Diagnostics) {
	sides := map[engine.Range]bool{}
	scope.Visit(x.Expression, func(n hclsyntax.Node) {
		if sum, ok := n.(*hclsyntax.BinaryOpExpr); ok && sum.Op == hclsyntax.OpAdd {
			sides[*diag.Range(sum.LHS.Range())], sides[*diag.Range(sum.RHS.Range())] = true, true
		}
	})
	for i, d := range ds {
		if d.Summary == "Invalid operand" && d.Subject != nil && sides[*d.Subject] {
			ds[i].Detail += ` To join strings, write "${a}${b}".`
		}
	}
}

// unknownValues is the scope.Source of the checker: unknown values of the right types.
type unknownValues struct {
	c    *checker
	at   nameScope
	refs []scope.Reference // of the expression
}

func (u unknownValues) NamedValue(root, name string) (cty.Value, hcl.Diagnostics) {
	switch root {
	case "var":
		if v := u.c.out.variables[name]; v != nil {
			return v.Unknown(), nil
		}
	case "local":
		return u.c.localValue(name), nil
	case "task":
		if t := u.c.out.tasks[name]; t != nil {
			return u.c.taskValue(t, u.refs), nil
		}
	}
	return cty.DynamicVal, nil
}

func (u unknownValues) RootValue(root string) cty.Value {
	switch root {
	case "host", "group":
		return cty.UnknownVal(inventoryType(root)).RefineNotNull()
	case "cluster":
		return unknownObject(eval.ClusterType)
	case "localhost", "target":
		return unknownObject(eval.HostType)
	case "run":
		return unknownObject(eval.RunType)
	case "path":
		return unknownObject(pathType())
	case "plan":
		return unknownObject(planType())
	case "error":
		return unknownObject(eval.ErrorType)
	case "each":
		return u.at.each
	case "self":
		if u.at.task != nil {
			return u.c.resultValue(u.at.task)
		}
	}
	return cty.DynamicVal
}

// unknownObject returns an object whose attributes are unknown and not null.
func unknownObject(ty cty.Type) cty.Value {
	attrs := map[string]cty.Value{}
	for name, t := range ty.AttributeTypes() {
		attrs[name] = cty.UnknownVal(t).RefineNotNull()
	}
	return cty.ObjectVal(attrs)
}

// EvaluationFindings converts the findings of an evaluated expression.
func EvaluationFindings(found hcl.Diagnostics, p diag.Place) engine.Diagnostics {
	ds := diag.FromHCL(diag.Evaluation, p, found)
	for i, d := range ds {
		switch {
		case strings.Contains(d.Summary, "function"):
			ds[i].Code = string(diag.FunctionArgument)
		case d.Summary == "Unsupported attribute":
			ds[i].Code = string(diag.UnknownAttribute)
			suggestAttribute(&ds[i], found[i])
		}
	}
	return ds
}

// suggestAttribute adds to a finding about an unknown attribute which ones exist.
func suggestAttribute(d *engine.Diagnostic, f *hcl.Diagnostic) {
	x, ok := f.Expression.(*hclsyntax.ScopeTraversalExpr)
	if !ok || f.EvalContext == nil || f.Subject == nil {
		return
	}
	for i, s := range x.Traversal {
		name, named := scope.StepName(s)
		if i == 0 || !named || s.SourceRange() != *f.Subject {
			continue
		}
		v, found := x.Traversal[:i].TraverseAbs(f.EvalContext)
		if found.HasErrors() || !v.Type().IsObjectType() {
			return
		}
		names := attributeNames(v.Type())
		d.Summary = "Unknown attribute"
		d.Detail = fmt.Sprintf("This has no attribute %q.%s", name, diag.DidYouMean(name, names))
		d.Notes = noteLines("Attributes: ", names)
		return
	}
}

// checkFunctions checks that every function and template file exists, and reports [*] on
// the results of a looping task.
func (c *checker) checkFunctions(x *syntax.Expr) bool {
	good := true
	scope.Visit(x.Expression, func(n hclsyntax.Node) {
		switch n := n.(type) {
		case *hclsyntax.FunctionCallExpr:
			good = c.checkFunction(x, n) && good
		case *hclsyntax.SplatExpr:
			s, ok := n.Source.(*hclsyntax.ScopeTraversalExpr)
			if !ok || len(s.Traversal) != 2 || s.Traversal.RootName() != "task" {
				break
			}
			name, _ := scope.StepName(s.Traversal[1])
			if t := c.out.tasks[name]; t != nil && t.Looping() {
				c.add(diag.New(diag.LoopingTask, "Task results need a key", n.SrcRange, x.Place,
					"%q runs once for each value, so its results are a map, and [*] works only on lists. Write [for k, r in task.%s : r.RESULT].", name, name))
				good = false
			}
		}
	})
	return good
}

func (c *checker) checkFunction(x *syntax.Expr, n *hclsyntax.FunctionCallExpr) bool {
	switch _, ok := c.Folders[x.File].Functions.Functions[n.Name]; {
	case !ok:
		c.reportUnknownFunction(x, n)
		return false
	case n.Name == "templatefile" && len(n.Args) > 0:
		return c.checkFile(x, n, "template", c.Folders[x.File].Template)
	case n.Name == "file" && len(n.Args) > 0:
		return c.checkFile(x, n, "file", c.Folders[x.File].Text)
	case n.Name == "nonsensitive":
		c.add(diag.Warn(diag.New(diag.SecretUncovered, "Value no longer sensitive", n.NameRange, x.Place,
			"nonsensitive() lets plans, logs and the run journal show this value.")))
	}
	return true
}

// checkFile checks the path in a call that reads a file, and the file. what names its kind.
func (c *checker) checkFile(x *syntax.Expr, call *hclsyntax.FunctionCallExpr, what string, read func(name string) error) bool {
	path := call.Args[0]
	v, found := path.Value(nil)
	if found.HasErrors() || v.Type() != cty.String || v.IsNull() || !v.IsKnown() || v.IsMarked() {
		c.add(diag.New(diag.NotLiteral, "Literal required", path.Range(), x.Place,
			"The path of a %s must be a string in quotes, because the file is read before any name has a value. To choose between %[1]ss, write CONDITION ? %[2]s(...) : %[2]s(...).", what, call.Name))
		return false
	}
	if read == nil {
		return true
	}
	if err := read(v.AsString()); err != nil {
		c.add(diag.New(diag.FunctionArgument, "Invalid function argument", path.Range(), x.Place, "Invalid value for \"path\" parameter: %s.", err.Error()))
		return false
	}
	return true
}

func (c *checker) reportUnknownFunction(x *syntax.Expr, n *hclsyntax.FunctionCallExpr) {
	detail := fmt.Sprintf("There is no function %q.", n.Name)
	if instead, ok := eval.RefusedFunctions()[n.Name]; ok {
		detail += " " + instead
	} else {
		names := slices.Sorted(maps.Keys(c.Folders[x.File].Functions.Functions))
		detail += suggestFunction(n.Name, names)
	}
	c.add(diag.New(diag.UnknownFunction, "Unknown function", n.NameRange, x.Place, "%s", detail))
}

func suggestFunction(name string, names []string) string {
	for _, n := range names {
		if _, bare, ok := strings.Cut(n, "::"); ok && bare == name {
			return fmt.Sprintf(" Did you mean %q?", n)
		}
	}
	return diag.DidYouMean(name, names)
}
