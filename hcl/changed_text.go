package hcl

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/input"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Text that the language would change is refused where it enters, since it would name another key, path or password.

// checkUnchanged refuses such a text for a variable, unless only people read that variable.
func (a *assigner) checkUnchanged(v *check.Variable, text string) error {
	why := input.WhyChanged(text)
	if why == "" || (a.p.influenceOf(v.Name)&setsData == 0 && !v.Sensitive) {
		return nil
	}
	return fmt.Errorf("the value %s, so other bytes would be used. %s", why, adviseOnBytes(v.Sensitive))
}

func adviseOnBytes(isSecret bool) string {
	if isSecret {
		return "Type the password in composed form. If the playbook takes a password file, that file keeps its bytes."
	}
	return "If the composed form is meant, type that form. Otherwise, reach a file through a symbolic link with a plain name, " +
		`or give restore-keys and etcd_key_value the key in double quotes with Go's escapes, as etcdplay keys ls prints it.`
}

var unicodeEscape = lazyregexp.New(`\\(?:\\|u[[:xdigit:]]{4}|U[[:xdigit:]]{8})`)

// withoutEscapes returns the text of an expression with the characters that its escapes stand for.
func withoutEscapes(source string) string {
	return unicodeEscape.ReplaceAllStringFunc(source, func(escape string) string {
		r, _, _, _ := strconv.UnquoteChar(escape, '"') // the parser reports an invalid escape
		return string(r)
	})
}

// findChangedLiteral returns the first string in an expression that the language changes; "" if there is none.
func findChangedLiteral(x hclsyntax.Expression, source []byte) (text string, at hcl.Range) {
	scope.Visit(x, func(n hclsyntax.Node) {
		literal, isLiteral := n.(*hclsyntax.LiteralValueExpr)
		_, isKey := n.(*hclsyntax.ObjectConsKeyExpr) // which needs no quotes
		isString := isKey || (isLiteral && literal.Val.Type() == cty.String)
		if !isString || text != "" {
			return
		}
		if written := withoutEscapes(string(n.Range().SliceBytes(source))); input.WhyChanged(written) != "" {
			text, at = written, n.Range()
		}
	})
	return text, at
}

// namesExactly reports whether an argument takes a key, a path or a password.
func namesExactly(arg engine.Arg) bool {
	isPath := arg.Kind == engine.AbsPath || arg.Kind == engine.FileName
	return isPath || arg.Secret || slices.Contains([]string{"key", "keys", "prefix", "prefixes"}, arg.Name)
}

// checkLiterals finds such text in the playbook and those that it calls, if it goes into one of those arguments: directly, or through
// locals and defaults.
func (p *Playbook) checkLiterals(seen map[*syntax.Expr]bool) (found engine.Diagnostics) {
	var follow func(x *syntax.Expr, isSecret bool)
	follow = func(x *syntax.Expr, isSecret bool) {
		if x == nil || seen[x] {
			return
		}
		seen[x] = true
		if text, at := findChangedLiteral(x.Expression, x.File.Source); text != "" {
			found = append(found, diag.New(diag.UnsuitableValue, "Unsuitable value", at, x.Place,
				"This string %s, so other bytes would be used. %s", input.WhyChanged(text), adviseOnBytes(isSecret)))
		}
		for _, ref := range p.usesOf(x).refs {
			if ref.Root == "local" {
				follow(p.Local(ref.Name), isSecret)
			} else if v := p.Variable(ref.Name); ref.Root == "var" && v != nil {
				follow(v.Variable.Default, isSecret)
			}
		}
	}
	for _, t := range p.Tasks {
		for _, arg := range t.Type.Args {
			if x := t.Arg(arg.Name); x != nil && namesExactly(arg) {
				follow(x, arg.Secret)
				follow(t.ForEach, arg.Secret)
			}
		}
		if callee, source := p.callees[t.Task], t.Arg("source"); callee != nil && !seen[source] {
			seen[source] = true
			found = append(found, callee.checkLiterals(seen)...)
		}
	}
	return found
}
