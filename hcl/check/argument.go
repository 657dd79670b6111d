package check

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// ConvertArgument converts a value to the type of a task's argument. It checks the kind of
// the value, and that no sensitive value is shown. It is called while checking and
// during a run. A null means that the argument is not written; a required argument
// must not be null, unless its type allows it.
func ConvertArgument(t *engine.Type, a engine.Arg, x *syntax.Expr, v cty.Value) (cty.Value, engine.Diagnostics) {
	unsuitable := func(err error) (cty.Value, engine.Diagnostics) {
		name, text := a.Name, err.Error()
		if te, ok := errors.AsType[*eval.TypeError](err); ok && len(te.Path) > 0 {
			path := eval.PathText(te.Path)
			name, text = name+path, strings.TrimPrefix(text, path+": ")
		}
		return cty.NilVal, single(diag.New(diag.UnsuitableValue, "Unsuitable value", x.Range(), x.Place, "Argument \"%s\" of %s: %s", name, t.Name, adviseQuotes(x, text)))
	}
	out, err := convertStrictly(v, a.Type)
	if err != nil {
		return unsuitable(err)
	}
	if isNull(out) {
		if a.Required && !a.Nullable || a.OfCluster {
			return cty.NilVal, nullFinding(x, fmt.Sprintf("Argument %q of %s", a.Name, t.Name))
		}
		return out, nil
	}
	if a.NoSecret && eval.IsSensitive(out) {
		return cty.NilVal, secretArgumentFinding(t, a, x)
	}
	if a.Secret && out.IsKnown() && !eval.IsSensitive(out) {
		return unsuitable(&eval.TypeError{Problem: "this value must be sensitive, or plans and run journals could show it", Fix: "Take it from a variable with sensitive = true."})
	}
	if key, ok := findNullElement(out); ok {
		return cty.NilVal, nullFinding(x, fmt.Sprintf("Argument \"%s%s\" of %s", a.Name, eval.PathText(cty.Path{cty.IndexStep{Key: key}}), t.Name))
	}
	if a.Kind != engine.AnyString || len(a.Enum) > 0 || a.Whole {
		if err := checkKinds(a, eval.Reveal(out)); err != nil {
			return unsuitable(err)
		}
	}
	if plain, marks := out.Unmark(); a.Kind == engine.Lifetime && plain.IsKnown() && plain.Type() == cty.String {
		out = cty.StringVal(eval.InHours(plain.AsString())).WithMarks(marks)
	}
	return out, nil
}

// adviseQuotes corrects the advice to use quotes in the text of a finding where the value
// is in quotes already: "${x}" without any other text keeps the type of x.
func adviseQuotes(x *syntax.Expr, text string) string {
	const advice = "Put it in quotes."
	if !strings.HasSuffix(text, advice) {
		return text
	}
	alone := false
	scope.Visit(x.Expression, func(n hclsyntax.Node) {
		if _, ok := n.(*hclsyntax.TemplateWrapExpr); ok {
			alone = true
		}
	})
	if !alone {
		return text
	}
	return strings.TrimSuffix(text, advice) + `"${...}" without other text keeps the type of its value. Write tostring(...).`
}

func secretArgumentFinding(t *engine.Type, a engine.Arg, x *syntax.Expr) engine.Diagnostics {
	if slices.Contains([]string{"argv", "shell", "script", "unless"}, a.Name) {
		return single(diag.New(diag.SecretOnCommandLine, "Sensitive value on a command line", x.Range(), x.Place,
			"Every user of the host can see command lines (ps, /proc). Pass the value in env or stdin."))
	}
	return shownSecretFinding(x, fmt.Sprintf("Argument %q of %s", a.Name, t.Name))
}

// findNullElement returns the key of the first null in a list or map. Task types could
// not tell it from an empty string.
func findNullElement(v cty.Value) (key cty.Value, found bool) {
	v, _ = v.Unmark()
	if ty := v.Type(); !v.IsKnown() || v.IsNull() || !ty.IsListType() && !ty.IsMapType() {
		return cty.NilVal, false
	}
	for k, e := range v.Elements() {
		if isNull(e) {
			return k, true
		}
	}
	return cty.NilVal, false
}

// checkKinds checks every known string of a value against the argument's kind, and
// whether numbers are whole if the argument requires that.
func checkKinds(a engine.Arg, v cty.Value) error {
	if !v.IsKnown() || v.IsNull() {
		return nil
	}
	switch ty := v.Type(); {
	case ty == cty.String:
		return eval.CheckKind(a.Kind, a.Enum, v.AsString())
	case ty == cty.Number && a.Whole:
		return eval.CheckWhole(v)
	case ty.IsListType(), ty.IsSetType(), ty.IsMapType():
		for _, e := range v.Elements() {
			if err := checkKinds(a, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// convertStrictly converts v to a type that has no optional attributes.
func convertStrictly(v cty.Value, ty cty.Type) (cty.Value, error) {
	if v != cty.NilVal && v.Type().Equals(ty) {
		return v, nil // the usual case, without the cost of a conversion
	}
	return eval.Strict(v, ty, nil)
}
