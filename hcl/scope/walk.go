package scope

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// Variables returns the traversals in an expression, in the order of the source, without
// those of variables of a for expression and without types, as in
// convert(x, list(string)).
func Variables(x hclsyntax.Expression) []hcl.Traversal {
	var types []hcl.Range
	_ = hclsyntax.VisitAll(x, func(n hclsyntax.Node) hcl.Diagnostics {
		if t := convertedType(n); t != nil {
			types = append(types, t.Range())
		}
		return nil // only collects
	})
	return slices.DeleteFunc(hclsyntax.Variables(x), func(t hcl.Traversal) bool { return isWithin(t.SourceRange(), types) })
}

func isWithin(r hcl.Range, types []hcl.Range) bool {
	return slices.ContainsFunc(types, func(t hcl.Range) bool { return t.ContainsPos(r.Start) })
}

// Walk visits an expression like hclsyntax.Walk, but without the types in it, which are not
// evaluated.
func Walk(x hclsyntax.Expression, w hclsyntax.Walker) {
	_ = hclsyntax.Walk(x, &typeSkipper{Walker: w}) // w keeps its own findings
}

// Visit calls visit for each node that Walk visits, outer nodes first.
func Visit(x hclsyntax.Expression, visit func(hclsyntax.Node)) { Walk(x, visitor(visit)) }

// convertedType returns the type argument of a call of convert; nil for any other node.
func convertedType(n hclsyntax.Node) hclsyntax.Expression {
	if call, ok := n.(*hclsyntax.FunctionCallExpr); ok && call.Name == "convert" && len(call.Args) > 1 {
		return call.Args[1]
	}
	return nil
}

// typeSkipper is a walker that skips types.
type typeSkipper struct {
	hclsyntax.Walker
	types []hclsyntax.Node // not visited yet
	depth int              // inside a type
}

// Enter passes the node on unless it is inside a type.
func (v *typeSkipper) Enter(n hclsyntax.Node) hcl.Diagnostics {
	if v.depth > 0 || len(v.types) > 0 && n == v.types[len(v.types)-1] {
		v.depth++
		return nil
	}
	if t := convertedType(n); t != nil {
		v.types = append(v.types, t)
	}
	return v.Walker.Enter(n)
}

// Exit is the other half of Enter.
func (v *typeSkipper) Exit(n hclsyntax.Node) hcl.Diagnostics {
	if v.depth > 0 {
		if v.depth--; v.depth == 0 {
			v.types = v.types[:len(v.types)-1]
		}
		return nil
	}
	return v.Walker.Exit(n)
}

type visitor func(hclsyntax.Node)

func (v visitor) Enter(n hclsyntax.Node) hcl.Diagnostics {
	v(n)
	return nil
}

func (visitor) Exit(hclsyntax.Node) hcl.Diagnostics { return nil }
