package hcl

import (
	"io/fs"
	"path"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// warnOfInternalLocals warns wherever an extension reads a local that its shipped base does not promise.
func (s *loader) warnOfInternalLocals(p *syntax.Playbook) (found engine.Diagnostics) {
	var siteFiles []*syntax.File
	base := p
	for ; base.Base != nil; base = base.Base {
		siteFiles = append(siteFiles, base.File.WithFragments()...)
	}
	if base == p || !isShipped(base.File.Name) || s.shipped == nil {
		return nil
	}
	list := "interface/" + strings.TrimSuffix(path.Base(base.File.Name), ".hcl")
	isInternal := s.findInternalLocals(base, list)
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

// findInternalLocals says for each local of a shipped playbook whether the list of its promised names omits it.
func (s *loader) findInternalLocals(shipped *syntax.Playbook, list string) map[string]bool {
	major, _, _ := strings.Cut(shipped.Header.Version, ".")
	promised, err := fs.ReadFile(s.shipped, list+"-"+major+".txt")
	if err != nil {
		return nil // Options.Shipped need not have the lists
	}
	isInternal := map[string]bool{}
	for _, l := range shipped.Locals {
		written := l.Expr.NameRange.SliceBytes(l.Expr.File.Source) // l.Name is base_NAME if the site hides the local
		isInternal[l.Name] = !strings.Contains("\n"+string(promised), "\nlocal "+string(written)+" ")
	}
	return isInternal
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
