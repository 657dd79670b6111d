package syntax

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/scope"
)

// RenameHiddenLocals lets a site playbook and its base each keep their own local of the same
// name, if yields accepts the file of the base's local. It changes the base: that local and all
// references to it get a name that is free. Call it before Extend.
func RenameHiddenLocals(site, base *Playbook, yields func(*File) bool) {
	for _, l := range base.Locals {
		if !site.hasLocal(l.Name) || !yields(l.Expr.File) {
			continue
		}
		name := l.Name
		for site.hasLocal(name) || base.hasLocal(name) {
			name = "base_" + name
		}
		for p := base; p != nil; p = p.Base {
			p.File.renameReferences(l.Name, name)
		}
		l.Name = name
		l.Expr.File.noteRename(l.Expr.NameRange, name)
	}
}

func (p *Playbook) hasLocal(name string) bool {
	return slices.ContainsFunc(p.Locals, func(l *Local) bool { return l.Name == name })
}

func (f *File) renameReferences(old, name string) {
	_ = hclsyntax.VisitAll(f.Body, func(n hclsyntax.Node) hcl.Diagnostics {
		if x, ok := n.(*hclsyntax.ScopeTraversalExpr); ok && len(x.Traversal) > 1 && x.Traversal.RootName() == "local" {
			if step, _ := scope.StepName(x.Traversal[1]); step == old {
				at := x.Traversal[1].SourceRange()
				x.Traversal[1] = hcl.TraverseAttr{Name: name, SrcRange: at}
				f.noteRename(at, "."+name)
			}
		}
		return nil // finds no mistakes
	})
}

func (f *File) noteRename(at hcl.Range, text string) {
	f.renames = append(f.renames, Edit{at.Start.Byte, at.End.Byte, text})
}
