package hcl

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/convert"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// assignText assigns a value that is given as plain text.
func (a *assigner) assignText(v *check.Variable, source, text string) {
	val, err := a.parseText(v, source, text)
	if err == nil {
		val, err = a.acceptValue(v, val, spellOut(v, text))
	}
	var hosts unknownHostError
	switch {
	case errors.As(err, &hosts):
		a.add(diag.Bare(diag.UnknownHost, "Unknown host", "%s: %s", source, hosts.text))
	case err != nil:
		text := strings.TrimPrefix(err.Error(), "var."+v.Name+": ")
		if !strings.HasSuffix(text, "?") {
			text = strings.TrimSuffix(text, ".") + "."
		}
		a.add(diag.Bare(diag.VariableValue, "Unsuitable value for variable", "%s: %s", source, text))
	}
	if err != nil {
		val = cty.NilVal
	}
	a.given[v.Name] = engine.Input{Name: v.Name, Value: val, Source: strings.TrimSuffix(source, " "+v.Name), Sensitive: v.Sensitive}
	a.origins[v.Name] = origin{name: source}
}

// spellOut returns the text with the characters that the value will have.
func spellOut(v *check.Variable, text string) string {
	if v.Type == cty.String || !strings.Contains(text, `"`) {
		return text
	}
	return withoutEscapes(text)
}

// textExample says how to write a value of a type as plain text; for a type without an
// example it returns found.
func textExample(ty cty.Type, found string) string {
	switch {
	case ty == cty.Bool:
		return "Write true or false."
	case ty == cty.Number:
		return "Write digits, for example 3."
	case isListOf(ty, cty.String):
		return `Write for example a,b. For values with spaces or commas write '["a b", "c"]', with the single quotes, because a shell removes double quotes.`
	case isListOf(ty, cty.Number):
		return "Write for example 1,2."
	case isListOf(ty, eval.HostType):
		return "Write the names of the hosts, for example a,b."
	case ty.Equals(eval.HostType):
		return "Write the name of a host."
	case ty.Equals(cty.Map(cty.String)):
		return `Write for example a=b,c=d. For values with commas or quotes write '{ a = "b,c" }', with the single quotes, because a shell removes double quotes.`
	}
	return found
}

// isListOf reports whether ty is a list or a set of elements of this type.
func isListOf(ty, element cty.Type) bool {
	return (ty.IsListType() || ty.IsSetType()) && ty.ElementType().Equals(element)
}

// parseText converts plain text to the type of the variable. A string is used as it is, and hosts are their names.
// Anything else is an expression, or else plain words as in plain_text.go: a shell removes the quotes of ["a","b"].
func (a *assigner) parseText(v *check.Variable, source, text string) (cty.Value, error) {
	if v.Type == cty.String {
		if strings.ContainsRune(text, 0) {
			return cty.NilVal, errors.New("the value contains a NUL byte")
		}
		return cty.StringVal(text), nil
	}
	words, isPlain := splitWords(text)
	var noHost error
	if isPlain && (v.Type.Equals(eval.HostType) || isListOf(v.Type, eval.HostType)) {
		hosts, err := a.hostsFromWords(v.Type, words)
		if err == nil {
			return hosts, nil
		}
		noHost = err
	}
	x, val, found := a.readExpression(source, text)
	isExpression := !found.HasErrors()
	isCollection := isExpression && !val.Type().IsPrimitiveType()
	// A name such as cluster.local is a word, unless the inventory has a value for it, or is not known.
	mayBeReference := refersToInventory(x) && (isExpression || a.inv == nil)
	isWords := isPlain && len(words) > 0 && !isCollection && !mayBeReference
	switch {
	case noHost != nil && !isExpression:
		return cty.NilVal, noHost
	case v.Type.Equals(cty.Map(cty.String)) && isCollection:
		return mapOfExpression(v, text, x, val)
	case v.Type.Equals(cty.Map(cty.String)):
		entries, err := splitEntries(text, v.Sensitive)
		return mapOfEntries(entries), explainText(v, text, err)
	case isWords && isListOf(v.Type, cty.String):
		return cty.TupleVal(lists.Map(words, cty.StringVal)), explainText(v, text, checkSecretWords(text, words, v.Sensitive))
	case isWords && (isListOf(v.Type, cty.Number) || isListOf(v.Type, cty.Bool)):
		if _, list, ds := a.readExpression(source, "["+strings.Join(words, ",")+"]"); !ds.HasErrors() {
			return list, nil
		}
	}
	if isExpression {
		return a.hostsByName(v, val)
	}
	detail := found[0].Detail
	if v.Sensitive {
		detail = "Write it as an HCL expression."
	}
	return cty.NilVal, fmt.Errorf("%s cannot be read as %s. %s", showText(v, text), eval.TypeName(v.Type), textExample(v.Type, detail))
}

// readExpression returns an expression and its value. The expression is nil if the text is none.
func (a *assigner) readExpression(source, text string) (hclsyntax.Expression, cty.Value, engine.Diagnostics) {
	x, found := syntax.ParseExpression(source, []byte(text))
	if found.HasErrors() {
		return nil, cty.NilVal, found
	}
	val, found := a.evaluateConstant(x)
	return x, val, found
}

// explainText makes an error of why a text breaks the grammar, which may be nil.
func explainText(v *check.Variable, text string, why error) error {
	if why == nil {
		return nil
	}
	return fmt.Errorf("%s cannot be read as %s: %w. %s", showText(v, text), eval.TypeName(v.Type), why, textExample(v.Type, ""))
}

func showText(v *check.Variable, text string) string {
	if v.Sensitive {
		return "the value"
	}
	return fmt.Sprintf("%q", prose.Shorten(secret.Mask(text), 60))
}

// mapOfExpression returns a map of strings in which numbers and truth values need no quotes. Such a value must be
// written as the string that it becomes: 007 would lose its zeros, and 2026-12-24 would be a subtraction.
func mapOfExpression(v *check.Variable, text string, x hclsyntax.Expression, val cty.Value) (cty.Value, error) {
	converted, err := convert.Convert(val, cty.Map(cty.String))
	if err != nil || !converted.IsWhollyKnown() || converted.IsNull() {
		return val, nil // check.Assign says what is wrong
	}
	object, isObject := x.(*hclsyntax.ObjectConsExpr)
	if !isObject {
		return converted, nil
	}
	source := input.Text([]byte(text))
	for _, item := range object.Items {
		value, found := item.ValueExpr.Value(nil)
		if found.HasErrors() || value.Type() != cty.Number {
			continue
		}
		asText, _ := convert.Convert(value, cty.String) // every number has a text
		if asText.AsString() != string(item.ValueExpr.Range().SliceBytes(source)) {
			return cty.NilVal, explainText(v, text, errors.New("a value without quotes would be changed, because it is taken for a number"))
		}
	}
	return converted, nil
}

func mapOfEntries(entries map[string]string) cty.Value {
	values := map[string]cty.Value{}
	for name, value := range entries {
		values[name] = cty.StringVal(value)
	}
	return cty.ObjectVal(values)
}

// refersToInventory reports whether an expression, which may be nil, names something of
// the inventory.
func refersToInventory(x hclsyntax.Expression) bool {
	if x == nil {
		return false
	}
	return slices.ContainsFunc(scope.References(x), func(r scope.Reference) bool {
		return r.Root == "host" || r.Root == "group" || r.Root == "cluster"
	})
}

// hostsFromWords returns the hosts of these names: one, or a list for a variable that takes
// a list.
func (a *assigner) hostsFromWords(ty cty.Type, words []string) (cty.Value, error) {
	one := ty.Equals(eval.HostType)
	switch {
	case one && len(words) == 0:
		return cty.NilVal, errors.New("the value is empty. Write the name of a host")
	case one && len(words) > 1:
		return cty.NilVal, fmt.Errorf("%q names several hosts, and the variable takes one", strings.Join(words, ","))
	}
	list := make([]cty.Value, len(words))
	for i, name := range words {
		h, err := a.hostByName(name)
		if err != nil {
			return cty.NilVal, err
		}
		list[i] = h
	}
	if one {
		return list[0], nil
	}
	return cty.TupleVal(list), nil
}
