package hcl

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// ListPromisedNames returns what extensions and callers of a valid playbook can rely on, as sorted lines:
//
//	local NAME
//	open NAME           the task is not locked
//	output NAME
//	phase NAME
//	task NAME TYPE
//	variable NAME TYPE
func (p *Playbook) ListPromisedNames() (lines []string) {
	for _, v := range p.Variables() {
		lines = append(lines, fmt.Sprintf("variable %s %s", v.Name, v.Type))
	}
	for _, phase := range p.Phases {
		if phase.Name != "" {
			lines = append(lines, "phase "+phase.Name)
		}
	}
	for _, t := range p.Tasks {
		lines = append(lines, fmt.Sprintf("task %s %s", t.Name, t.Task.Type))
		if !t.Locked {
			lines = append(lines, "open "+t.Name)
		}
	}
	for name := range p.Outputs {
		lines = append(lines, "output "+name)
	}
	for _, l := range p.Locals {
		if l.IsForExtensions() {
			lines = append(lines, "local "+l.Name)
		}
	}
	slices.Sort(lines)
	return lines
}

// warnOfInternalLocals warns wherever an extension reads a local that its shipped base does not promise.
func warnOfInternalLocals(p *syntax.Playbook) (found engine.Diagnostics) {
	var siteFiles []*syntax.File
	base := p
	for ; base.Base != nil; base = base.Base {
		siteFiles = append(siteFiles, base.File.WithFragments()...)
	}
	if !isShipped(base.File.Name) {
		return nil
	}
	isInternal := map[string]bool{}
	for _, l := range base.Locals {
		isInternal[l.Name] = !l.IsForExtensions()
	}
	list := "interface/" + strings.TrimSuffix(path.Base(base.File.Name), ".hcl")
	for _, f := range siteFiles {
		for _, r := range listBodyReferences(f.Body) {
			if r.Root != "local" || !isInternal[r.Name] {
				continue
			}
			found = append(found, diag.Warn(diag.New(diag.InternalLocal, "Local is internal", r.Range, diag.Place{},
				"local.%s is internal to the shipped playbook, so a later release may change or remove it. "+
					"Compute the value in a local of your own. %s lists the names that you can rely on.",
				r.Name, advice.Inline("show", list))))
		}
	}
	return found
}

// listBodyReferences returns the references in a body and in its blocks, in no particular order.
func listBodyReferences(body *hclsyntax.Body) (refs []scope.Reference) {
	for _, a := range body.Attributes {
		refs = append(refs, scope.References(a.Expr)...)
	}
	for _, b := range body.Blocks {
		refs = append(refs, listBodyReferences(b.Body)...)
	}
	return refs
}
