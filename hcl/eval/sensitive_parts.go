package eval

import (
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"
)

// ListSensitiveParts returns the sensitive texts that an expression computes on the way to its value, such as that of
// ${upper(pin)} in a template. load reads a template, and local returns the parts of a local.
func ListSensitiveParts(x hclsyntax.Expression, ctx *hcl.EvalContext, load func(path string) (*Template, error), local func(name string) []string) []string {
	f := partFinder{load: load, local: local}
	return f.visit(x, ctx)
}

type partFinder struct {
	load  func(path string) (*Template, error)
	local func(name string) []string // nil in a template
}

func (f partFinder) visit(x hclsyntax.Expression, ctx *hcl.EvalContext) (parts []string) {
	_ = hclsyntax.VisitAll(x, func(node hclsyntax.Node) hcl.Diagnostics { // which returns none
		switch x := node.(type) {
		case *hclsyntax.TemplateExpr:
			for _, part := range x.Parts {
				parts = append(parts, listIfSensitive(part, ctx)...)
			}
		case *hclsyntax.ForExpr:
			parts = append(parts, f.visitLoop(x, ctx)...)
		case *hclsyntax.FunctionCallExpr:
			parts = append(parts, listIfSensitive(x, ctx)...)
			if x.Name == "templatefile" && len(x.Args) == 2 {
				parts = append(parts, f.visitTemplate(x.Args[0], x.Args[1], ctx)...)
			}
		case *hclsyntax.ScopeTraversalExpr:
			if len(x.Traversal) < 2 || x.Traversal.RootName() != "local" || f.local == nil {
				break
			}
			if name, isNamed := x.Traversal[1].(hcl.TraverseAttr); isNamed {
				parts = append(parts, f.local(name.Name)...)
			}
		}
		return nil
	})
	return parts
}

func (f partFinder) visitLoop(x *hclsyntax.ForExpr, ctx *hcl.EvalContext) (parts []string) {
	elements, marks := evaluateQuietly(x.CollExpr, ctx)
	if !elements.IsKnown() || elements.IsNull() || !elements.CanIterateElements() {
		return nil
	}
	for key, value := range elements.Elements() {
		round := ctx.NewChild()
		round.Variables = map[string]cty.Value{x.KeyVar: key, x.ValVar: value.WithMarks(marks)}
		parts = append(parts, f.visit(x.ValExpr, round)...)
	}
	return parts
}

func (f partFinder) visitTemplate(pathArg, varsArg hclsyntax.Expression, ctx *hcl.EvalContext) []string {
	path, _ := evaluateQuietly(pathArg, ctx)
	vars, marks := evaluateQuietly(varsArg, ctx)
	if !canFillTemplate(path, vars) {
		return nil
	}
	template, err := f.load(path.AsString())
	if err != nil {
		return nil // the task reports it
	}
	variables := vars.AsValueMap()
	for name, v := range variables {
		variables[name] = v.WithMarks(marks)
	}
	f.local = nil
	return f.visit(template.expr, &hcl.EvalContext{Variables: variables, Functions: template.functions})
}

// evaluateQuietly returns a value and its outermost marks. After an error, the value is unknown.
func evaluateQuietly(x hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, cty.ValueMarks) {
	v, found := Evaluate(x, ctx)
	if found.HasErrors() {
		return cty.DynamicVal, nil
	}
	return v.Unmark()
}

// listIfSensitive returns the value of an expression, if that is a sensitive text or number.
func listIfSensitive(x hclsyntax.Expression, ctx *hcl.EvalContext) []string {
	v, marks := evaluateQuietly(x, ctx)
	_, isSensitive := marks[Sensitive]
	if !isSensitive || !v.IsKnown() || v.IsNull() || v.Type() == cty.Bool {
		return nil
	}
	text, err := convert.Convert(v, cty.String)
	if err != nil {
		return nil
	}
	return []string{text.AsString()}
}
