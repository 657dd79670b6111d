package eval

import (
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
)

// MaxWork limits the work of evaluating an expression, in bytes: the sum of the
// sizes of all intermediate values.
const MaxWork = 32 << 20

// Evaluate returns the value of an expression. An expression that would take
// too much memory or time is refused before it is evaluated as a whole: three
// lines that each repeat the line before can need more memory than any machine
// has.
func Evaluate(x hclsyntax.Expression, ctx *hcl.EvalContext) (cty.Value, hcl.Diagnostics) {
	if isCheap(x) {
		return x.Value(ctx)
	}
	m := meter{left: MaxWork}
	m.measure(x, ctx, true)
	switch {
	case m.err != nil:
		return cty.DynamicVal, tooLarge(m.errRange, Sentence(m.err.Error()))
	case m.left < 0:
		return cty.DynamicVal, tooLarge(x.Range(), fmt.Sprintf("Evaluating this takes more than %d MiB of memory. Use fewer elements or shorter strings.", MaxWork>>20))
	}
	v, found := x.Value(ctx)
	if found.HasErrors() {
		return v, found
	}
	if err := checkResult(v); err != nil {
		return cty.DynamicVal, append(found, tooLarge(x.Range(), Sentence(err.Error()))...)
	}
	return v, found
}

// isCheap reports whether an expression is only a reference to an existing
// value or a string without interpolation.
func isCheap(x hclsyntax.Expression) bool {
	switch x := x.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return true
	case *hclsyntax.LiteralValueExpr:
		return x.Val.Type() != cty.Number
	case *hclsyntax.TemplateExpr:
		return x.IsStringLiteral()
	case *hclsyntax.TemplateWrapExpr:
		return isCheap(x.Wrapped)
	}
	return false
}

// listKeys returns the computed keys of an expression that only selects from an existing value, as
// task.a[lower(each.key)].path does. The size of the whole does not matter then: a loop over the results
// of another loop would otherwise measure all of them in each round.
func listKeys(x hclsyntax.Expression) (keys []hclsyntax.Expression, isSelection bool) {
	switch x := x.(type) {
	case *hclsyntax.ScopeTraversalExpr:
		return nil, true
	case *hclsyntax.RelativeTraversalExpr:
		return listKeys(x.Source)
	case *hclsyntax.IndexExpr:
		keys, isSelection = listKeys(x.Collection)
		return append(keys, x.Key), isSelection
	}
	return nil, false
}

func tooLarge(at hcl.Range, detail string) hcl.Diagnostics {
	return hcl.Diagnostics{{
		Severity: hcl.DiagError,
		Summary:  "Value out of range",
		Detail:   detail,
		Subject:  &at,
	}}
}

// meter adds up the sizes of the values of all parts of an expression. It
// evaluates a part only after all smaller parts of it were within the limit.
type meter struct {
	left     int // bytes; once negative, nothing more is evaluated
	err      error
	errRange hcl.Range // where err was found
}

func (m *meter) spend(v cty.Value, at hcl.Range) {
	if m.left < 0 {
		return
	}
	m.left -= Size(v)
	if m.left < 0 {
		return
	}
	if err := checkNumbers(v); err != nil {
		m.left, m.err, m.errRange = -1, err, at
	}
}

// measureValue evaluates x and subtracts the size of its value. It ignores
// errors, since Evaluate reports them.
func (m *meter) measureValue(x hclsyntax.Expression, ctx *hcl.EvalContext) cty.Value {
	if m.left < 0 {
		return cty.DynamicVal
	}
	v, found := x.Value(ctx)
	if found.HasErrors() {
		v = cty.DynamicVal
	}
	m.spend(v, x.Range())
	return v
}

// measure subtracts the sizes of x and of its parts. outermost means that no
// other expression uses the value of x.
func (m *meter) measure(x hclsyntax.Expression, ctx *hcl.EvalContext, outermost bool) {
	if x == nil || m.left < 0 {
		return
	}
	m.left -= 8
	if keys, isSelection := listKeys(x); isSelection {
		m.measureAll(keys, ctx)
		m.measureValue(x, ctx)
		return
	}
	switch x := x.(type) {
	case *hclsyntax.LiteralValueExpr:
		m.spend(x.Val, x.SrcRange)
	case *hclsyntax.RelativeTraversalExpr:
		m.measure(x.Source, ctx, false)
	case *hclsyntax.ParenthesesExpr:
		m.measure(x.Expression, ctx, outermost)
	case *hclsyntax.TemplateExpr:
		m.measureAll(x.Parts, ctx)
		for _, p := range x.Parts {
			switch p.(type) {
			case *hclsyntax.BinaryOpExpr, *hclsyntax.ParenthesesExpr, *hclsyntax.ConditionalExpr:
				m.measureValue(p, ctx) // the value may be a number with far too many digits
			}
		}
	case *hclsyntax.TemplateWrapExpr:
		m.measure(x.Wrapped, ctx, outermost)
	case *hclsyntax.TemplateJoinExpr:
		m.measure(x.Tuple, ctx, false)
	case *hclsyntax.TupleConsExpr:
		m.measureAll(x.Exprs, ctx)
	case *hclsyntax.ObjectConsExpr:
		for _, i := range x.Items {
			m.measure(i.KeyExpr, ctx, false)
			m.measure(i.ValueExpr, ctx, false)
		}
	case *hclsyntax.ObjectConsKeyExpr:
		if hcl.ExprAsKeyword(x.Wrapped) == "" || x.ForceNonLiteral {
			m.measure(x.Wrapped, ctx, false)
		}
	case *hclsyntax.ConditionalExpr:
		m.measureAll([]hclsyntax.Expression{x.Condition, x.TrueResult, x.FalseResult}, ctx)
	case *hclsyntax.BinaryOpExpr:
		m.measure(x.LHS, ctx, false)
		m.measure(x.RHS, ctx, false)
	case *hclsyntax.UnaryOpExpr:
		m.measure(x.Val, ctx, false)
	case *hclsyntax.IndexExpr:
		m.measure(x.Collection, ctx, false)
		m.measure(x.Key, ctx, false)
	case *hclsyntax.FunctionCallExpr:
		m.measureAll(x.Args, ctx)
		if !outermost {
			m.measureValue(x, ctx)
		}
	case *hclsyntax.SplatExpr:
		m.measure(x.Source, ctx, false)
		m.measureValue(x.Source, ctx) // the part after [*] only selects from it
	case *hclsyntax.ForExpr:
		m.measureLoop(x, ctx)
	}
}

func (m *meter) measureAll(list []hclsyntax.Expression, ctx *hcl.EvalContext) {
	for _, x := range list {
		m.measure(x, ctx, false)
	}
}

// measureLoop measures a for expression, once for each element.
func (m *meter) measureLoop(x *hclsyntax.ForExpr, ctx *hcl.EvalContext) {
	m.measure(x.CollExpr, ctx, false)
	coll, _ := m.measureValue(x.CollExpr, ctx).Unmark()
	if !coll.IsKnown() || coll.IsNull() || !coll.CanIterateElements() {
		return
	}
	for it := coll.ElementIterator(); it.Next() && m.left >= 0; {
		k, v := it.Element()
		child := ctx.NewChild()
		child.Variables = map[string]cty.Value{x.ValVar: v}
		if x.KeyVar != "" {
			child.Variables[x.KeyVar] = k
		}
		m.measure(x.KeyExpr, child, false)
		m.measure(x.ValExpr, child, false)
		m.measure(x.CondExpr, child, false)
	}
}
