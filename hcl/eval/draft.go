package eval

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/etcdplay/etcdplay/engine"
)

// Draft returns the value of an expression as far as it is known, with engine.UnknownText for each part that is not.
// No condition and no computation ever gets that stand-in, so the rest of the text is what the run will have. If any
// part is sensitive, the whole draft is. load reads a template, and local returns the draft of a local.
func Draft(x hclsyntax.Expression, ctx *hcl.EvalContext, load func(path string) (*Template, error), local func(name string) cty.Value) cty.Value {
	d := drafter{load: load, local: local, marks: cty.ValueMarks{}}
	return d.draft(x, ctx).WithMarks(d.marks)
}

type drafter struct {
	load  func(path string) (*Template, error)
	local func(name string) cty.Value // nil in a template
	marks cty.ValueMarks              // of all values that were seen
}

// layoutFunctions only arrange their arguments, so they may get a stand-in.
var layoutFunctions = []string{"chomp", "trimspace", "indent", "join", "format", "text", "jsonencode", "yamlencode", "systemd::quote", "systemd::env_quote"}

var standIn = cty.StringVal(engine.UnknownText)

func (d drafter) unmark(v cty.Value) cty.Value {
	v, marks := v.UnmarkDeep()
	maps.Copy(d.marks, marks)
	return v
}

// evaluate returns a value without marks. After an error, which the run reports, it is unknown.
func (d drafter) evaluate(x hclsyntax.Expression, ctx *hcl.EvalContext) cty.Value {
	v, found := Evaluate(x, ctx)
	if v = d.unmark(v); found.HasErrors() {
		return cty.DynamicVal
	}
	return v
}

func (d drafter) draft(x hclsyntax.Expression, ctx *hcl.EvalContext) cty.Value {
	v := d.evaluate(x, ctx)
	if v.IsWhollyKnown() {
		return v
	}
	switch x := x.(type) {
	case *hclsyntax.ParenthesesExpr:
		return d.draft(x.Expression, ctx)
	case *hclsyntax.TemplateWrapExpr:
		return d.draft(x.Wrapped, ctx)
	case *hclsyntax.TemplateExpr:
		var b strings.Builder
		for _, part := range x.Parts {
			b.WriteString(d.draftText(part, ctx))
		}
		return cty.StringVal(b.String())
	case *hclsyntax.ConditionalExpr:
		return d.draftBranch(x, ctx)
	case *hclsyntax.TemplateJoinExpr:
		if loop, isLoop := x.Tuple.(*hclsyntax.ForExpr); isLoop {
			return d.draftLoop(loop, ctx)
		}
	case *hclsyntax.TupleConsExpr:
		return cty.TupleVal(d.draftAll(x.Exprs, ctx))
	case *hclsyntax.FunctionCallExpr:
		if x.Name == "templatefile" && len(x.Args) == 2 {
			return d.draftTemplate(d.evaluate(x.Args[0], ctx), d.evaluate(x.Args[1], ctx))
		}
		if slices.Contains(layoutFunctions, x.Name) && !x.ExpandFinal {
			return d.draftCall(x, ctx)
		}
	case *hclsyntax.ScopeTraversalExpr:
		name, isNamed := x.Traversal[len(x.Traversal)-1].(hcl.TraverseAttr)
		if isNamed && len(x.Traversal) == 2 && x.Traversal.RootName() == "local" && d.local != nil {
			return d.unmark(d.local(name.Name))
		}
	}
	return withStandIns(v)
}

// withStandIns replaces an unknown value, or the unknown strings within a known one.
func withStandIns(v cty.Value) cty.Value {
	v, _ = cty.Transform(v, func(_ cty.Path, e cty.Value) (cty.Value, error) { // its function returns no error
		if !e.IsKnown() && e.Type() == cty.String {
			return standIn, nil
		}
		return e, nil
	})
	if !v.IsWhollyKnown() {
		return standIn
	}
	return v
}

func (d drafter) draftAll(list []hclsyntax.Expression, ctx *hcl.EvalContext) (drafts []cty.Value) {
	for _, x := range list {
		drafts = append(drafts, d.draft(x, ctx))
	}
	return drafts
}

func (d drafter) draftText(x hclsyntax.Expression, ctx *hcl.EvalContext) string {
	v, err := convert.Convert(d.draft(x, ctx), cty.String)
	if err != nil || v.IsNull() {
		return engine.UnknownText
	}
	return v.AsString()
}

func (d drafter) draftBranch(x *hclsyntax.ConditionalExpr, ctx *hcl.EvalContext) cty.Value {
	switch condition := d.evaluate(x.Condition, ctx); {
	case condition.RawEquals(cty.True):
		return d.draft(x.TrueResult, ctx)
	case condition.RawEquals(cty.False):
		return d.draft(x.FalseResult, ctx)
	}
	return standInForLines(d.draftText(x.TrueResult, ctx), d.draftText(x.FalseResult, ctx))
}

// draftLoop drafts the directive for of a template.
func (d drafter) draftLoop(x *hclsyntax.ForExpr, ctx *hcl.EvalContext) cty.Value {
	draftRound := func(key, value cty.Value) string {
		round := ctx.NewChild()
		round.Variables = map[string]cty.Value{x.ValVar: value}
		if x.KeyVar != "" {
			round.Variables[x.KeyVar] = key
		}
		return d.draftText(x.ValExpr, round)
	}
	elements := d.evaluate(x.CollExpr, ctx)
	hasUnknownOrder := elements.Type().IsSetType() && !elements.IsWhollyKnown()
	if !elements.IsKnown() || elements.IsNull() || !elements.CanIterateElements() || hasUnknownOrder {
		return standInForLines(draftRound(cty.DynamicVal, cty.DynamicVal))
	}
	var b strings.Builder
	for key, value := range elements.Elements() {
		b.WriteString(draftRound(key, value))
	}
	return cty.StringVal(b.String())
}

// standInForLines returns the stand-in for a part that may have these texts. It ends its line as they do, so that the
// following lines keep their meaning.
func standInForLines(texts ...string) cty.Value {
	endsWith := func(end string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.HasSuffix(text, end) })
	}
	switch {
	case endsWith("\\\n"):
		return cty.StringVal(engine.UnknownText + " \\\n")
	case endsWith("\n"):
		return cty.StringVal(engine.UnknownText + "\n")
	}
	return standIn
}

// canFillTemplate reports whether the path of a template and the names of its variables are known.
func canFillTemplate(path, vars cty.Value) bool {
	hasPath := path.IsKnown() && !path.IsNull() && path.Type() == cty.String
	hasNames := vars.IsKnown() && !vars.IsNull() && (vars.Type().IsObjectType() || vars.Type().IsMapType())
	return hasPath && hasNames
}

func (d drafter) draftTemplate(path, vars cty.Value) cty.Value {
	if !canFillTemplate(path, vars) {
		return standIn
	}
	template, err := d.load(path.AsString())
	if err != nil {
		return standIn
	}
	d.local = nil
	return cty.StringVal(d.draftText(template.expr, &hcl.EvalContext{Variables: vars.AsValueMap(), Functions: template.functions}))
}

func (d drafter) draftCall(x *hclsyntax.FunctionCallExpr, ctx *hcl.EvalContext) cty.Value {
	call := *x
	call.Args = nil
	for _, arg := range d.draftAll(x.Args, ctx) {
		call.Args = append(call.Args, &hclsyntax.LiteralValueExpr{Val: arg})
	}
	v := d.evaluate(&call, ctx)
	isText := v.IsKnown() && !v.IsNull() && v.Type() == cty.String
	if !isText || !strings.Contains(v.AsString(), engine.UnknownText) { // format can cut a word short
		return standIn
	}
	return v
}
