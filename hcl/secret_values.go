package hcl

import (
	"slices"

	"github.com/hashicorp/hcl/v2"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// hasSensitive reports whether the playbook has a sensitive variable. If so, a value that cannot be read,
// or that has no variable, may be meant for that one.
func (p *Playbook) hasSensitive() bool {
	return slices.ContainsFunc(p.Playbook.Variables, func(v *check.Variable) bool { return v.Sensitive })
}

// hideLines hides the lines of findings that are about a secret in a file of values.
func (a *assigner) hideLines(found engine.Diagnostics) engine.Diagnostics {
	for i, d := range found {
		if d.Subject != nil && slices.ContainsFunc(a.secretAt, func(r hcl.Range) bool {
			return r.Filename == d.Subject.File && r.Start.Line <= d.Subject.Start.Line && d.Subject.Start.Line <= r.End.Line
		}) {
			found[i] = diag.Hide(d)
		}
	}
	return found
}

// unreadableSecret takes the place of findings about the expression of a sensitive value, which would quote it.
func unreadableSecret(v *check.Variable, at hcl.Range) engine.Diagnostic {
	return diag.New(diag.VariableValue, "Unsuitable value for variable", at, diag.Place{},
		"The value of var.%s cannot be read. If it is a string, put it in quotes, and write $${ for ${.", v.Name)
}
