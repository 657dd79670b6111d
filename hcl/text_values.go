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
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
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
		val, err = check.Assign(v, val)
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

// parseText converts plain text to the type of the variable. A string is used as it is, and
// hosts are their names. Anything else is an expression. A list can also be plain words:
// a shell removes the quotes of ["a","b"].
func (a *assigner) parseText(v *check.Variable, source, text string) (cty.Value, error) {
	if v.Type == cty.String {
		if strings.ContainsRune(text, 0) {
			return cty.NilVal, errors.New("the value contains a NUL byte")
		}
		return cty.StringVal(text), nil
	}
	words, plain := splitWords(text)
	var noHost error
	if plain && (v.Type.Equals(eval.HostType) || isListOf(v.Type, eval.HostType)) {
		hosts, err := a.hostsFromWords(v.Type, words)
		if err == nil {
			return hosts, nil
		}
		noHost = err
	}
	x, found := syntax.ParseExpression(source, []byte(text))
	val := cty.NilVal
	if !found.HasErrors() {
		val, found = a.evaluateConstant(x)
	}
	isList := !found.HasErrors() && !val.Type().IsPrimitiveType()
	switch {
	case noHost != nil && found.HasErrors():
		return cty.NilVal, noHost
	case plain && len(words) > 0 && !isList && !refersToInventory(x) && isListOf(v.Type, cty.String):
		var list []cty.Value
		for _, w := range words {
			list = append(list, cty.StringVal(w))
		}
		return cty.TupleVal(list), nil
	case plain && len(words) > 0 && !isList && (isListOf(v.Type, cty.Number) || isListOf(v.Type, cty.Bool)):
		if x, ds := syntax.ParseExpression(source, []byte("["+strings.Join(words, ",")+"]")); !ds.HasErrors() {
			val, found = a.evaluateConstant(x)
		}
	}
	if v.Type.Equals(cty.Map(cty.String)) {
		if m, ok := mapOfStrings(text, val, !found.HasErrors()); ok {
			return m, nil
		}
	}
	if !found.HasErrors() {
		return a.hostsByName(v, val)
	}
	if text = secret.Mask(text); len(text) > 60 {
		text = strings.ToValidUTF8(text[:60], "") + "..."
	}
	text = fmt.Sprintf("%q", text)
	if v.Sensitive {
		text, found[0].Detail = "the value", "Write it as an HCL expression."
	}
	return cty.NilVal, fmt.Errorf("%s cannot be read as %s. %s", text, eval.TypeName(v.Type), textExample(v.Type, found[0].Detail))
}

// pairForm matches one entry of a map in plain words.
var pairForm = lazyregexp.New(`^\s*([\w.-]+)\s*=\s*([^"{}]*?)\s*$`)

// mapOfStrings returns a map of strings. Its text can be an expression, in which numbers and
// truth values need no quotes, or plain words such as a=b,c=d. Then a part without a name
// belongs to the value before it, as in log-outputs=stderr,/var/log/etcd.log.
// So does an option of a flag of etcd, as in auth-token=jwt,pub-key=FILE.
func mapOfStrings(text string, val cty.Value, isExpression bool) (cty.Value, bool) {
	if isExpression {
		m, err := convert.Convert(val, cty.Map(cty.String))
		return m, err == nil && m.IsWhollyKnown() && !m.IsNull()
	}
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "{") && strings.HasSuffix(text, "}") {
		text = text[1 : len(text)-1]
	}
	values, name := map[string]cty.Value{}, ""
	for part := range strings.SplitSeq(text, ",") {
		m := pairForm.FindStringSubmatch(part)
		if m != nil && etcdflags.IsOptionOf(name, m[1]) {
			m = nil
		}
		switch {
		case m != nil && values[m[1]] == cty.NilVal:
			name = m[1]
			values[name] = cty.StringVal(m[2])
		case m != nil, name == "", strings.ContainsAny(part, `"{}`):
			return cty.NilVal, false
		default:
			values[name] = cty.StringVal(values[name].AsString() + "," + strings.TrimSpace(part))
		}
	}
	return cty.MapVal(values), true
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

// wordForm matches one word of a list, in quotes or without. hostForm matches a host as the
// command vars prints it, also after a shell removed the quotes.
var (
	wordForm = lazyregexp.New(`^(?:"([^"\\{]*)"|'([^']*)'|([^\s"'“”„‘’(){}\[\]]+))$`)
	hostForm = lazyregexp.New(`^host\[\s*([^\[\]]+?)\s*\]$`)
)

// splitWords returns the words in a text such as a,b or [a, "b"] or host["a"]. ok is false
// if the text has anything else in it.
func splitWords(text string) (words []string, ok bool) {
	text = strings.TrimSpace(text)
	if inner, found := strings.CutPrefix(text, "["); found {
		if text, ok = strings.CutSuffix(inner, "]"); !ok {
			return nil, false
		}
	}
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		if m := hostForm.FindStringSubmatch(part); m != nil {
			part = m[1]
		}
		m := wordForm.FindStringSubmatch(part)
		if m == nil {
			return nil, false
		}
		words = append(words, m[1]+m[2]+m[3])
	}
	return words, true
}
