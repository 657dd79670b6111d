package inventory

import (
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
)

// locals contains the locals of an inventory. Each is evaluated when it is
// first used.
type locals struct {
	names  []string
	byName map[string]*local
	values map[string]cty.Value // of those that are evaluated
}

type local struct {
	attr  *hclsyntax.Attribute
	place diag.Place
	state localState
}

type localState int

const (
	notEvaluated localState = iota
	evaluating
	evaluated
	failed // the reason has been reported
)

// readLocals collects all locals and evaluates them, so that a mistake in a
// local that nothing uses is found too.
func (r *reader) readLocals() {
	l := r.locals
	for _, b := range r.file.Body.Blocks {
		if b.Type != "locals" {
			continue
		}
		place := placeOf(b)
		if len(b.Labels) > 0 {
			r.add(diag.BlockLabels, "Wrong labels", headerRangeOf(b), place, "Write locals { ... }, without a name.")
		}
		for _, inner := range b.Body.Blocks {
			r.add(diag.UnsupportedBlock, "Unsupported block", inner.TypeRange, place, "A locals block can only contain arguments. Write %s = ...", inner.Type)
		}
		for _, a := range sortedAttributes(b.Body) {
			if other, twice := l.byName[a.Name]; twice {
				r.add(diag.DuplicateName, "Duplicate local name", a.NameRange, place, "There is already a local %q at %s.", a.Name, r.describeLine(*diag.Range(other.attr.NameRange)))
				continue
			}
			l.byName[a.Name] = &local{attr: a, place: place}
			l.names = append(l.names, a.Name)
		}
	}
	for _, name := range l.names {
		r.evaluateLocal(name)
	}
}

// evaluateLocal evaluates a local, after those that it uses.
func (r *reader) evaluateLocal(name string) {
	l := r.locals.byName[name]
	if l.state != notEvaluated {
		return
	}
	l.state = evaluating
	v, ok := r.evaluate(l.attr.Expr, l.place)
	if !ok {
		l.state = failed
		return
	}
	l.state = evaluated
	r.locals.values[name] = v
}

// evaluate returns the value of an expression, which can use functions and
// locals.
func (r *reader) evaluate(expr hclsyntax.Expression, place diag.Place) (cty.Value, bool) {
	if !r.namesExist(expr, place) {
		return cty.NilVal, false
	}
	names := map[string]cty.Value{}
	if len(scope.Variables(expr)) > 0 {
		names["local"] = cty.ObjectVal(r.locals.values)
	}
	v, found := eval.Evaluate(expr, &hcl.EvalContext{Variables: names, Functions: r.functions})
	if found.HasErrors() {
		r.found = append(r.found, diag.FromHCL(diag.Evaluation, place, found)...)
		return cty.NilVal, false
	}
	return v, true
}

// namesExist checks the functions and names in an expression, and evaluates the
// locals that it uses.
func (r *reader) namesExist(expr hclsyntax.Expression, place diag.Place) bool {
	good := r.functionsExist(expr, place)
	for _, t := range scope.Variables(expr) {
		if t.RootName() != "local" {
			r.add(diag.UnknownName, "Unknown name", t.SourceRange(), place, "%s", unknownNameAdvice(t.RootName()))
			good = false
			continue
		}
		good = r.localExists(t, place) && good
	}
	return good
}

func (r *reader) localExists(t hcl.Traversal, place diag.Place) bool {
	name, ok := localName(t)
	l := r.locals.byName[name]
	switch {
	case !ok:
		r.add(diag.UnknownName, "Unknown name", t.SourceRange(), place, "Write the name of a local after local, as in local.NAME.")
		return false
	case l == nil:
		r.add(diag.UnknownLocal, "Unknown local", t.SourceRange(), place, "There is no local %q.%s", name, diag.DidYouMean(name, r.locals.names))
		return false
	case l.state == evaluating:
		r.add(diag.LocalCycle, "Local depends on itself", t.SourceRange(), place, "The value of local.%s depends on itself. Break the cycle.", name)
		return false
	}
	r.evaluateLocal(name)
	return l.state == evaluated
}

func localName(t hcl.Traversal) (string, bool) {
	if len(t) < 2 {
		return "", false
	}
	a, ok := t[1].(hcl.TraverseAttr)
	return a.Name, ok
}

func unknownNameAdvice(root string) string {
	switch root {
	case "var":
		return "An inventory has no variables. Use locals, or write one inventory for each case."
	case "host", "group", "cluster":
		return "An inventory cannot refer to hosts, groups or clusters. Write the names of hosts in quotes."
	}
	return "There is no name \"" + root + "\". An inventory can use local.NAME and functions. Put text in quotes."
}

func (r *reader) functionsExist(expr hclsyntax.Expression, place diag.Place) bool {
	good := true
	scope.Visit(expr, func(n hclsyntax.Node) {
		call, ok := n.(*hclsyntax.FunctionCallExpr)
		if !ok {
			return
		}
		if _, exists := r.functions[call.Name]; exists {
			return
		}
		advice, refused := eval.RefusedFunctions()[call.Name]
		if !refused {
			advice = strings.TrimSpace(diag.DidYouMean(call.Name, slices.Sorted(maps.Keys(r.functions))))
		}
		good = false
		r.add(diag.UnknownFunction, "Unknown function", call.Range(), place, "%s", strings.TrimSpace("There is no function \""+call.Name+"\". "+advice))
	})
	return good
}
