package syntax

import (
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
)

// A release may add names to a shipped playbook, and must not break a site that has these names. So the
// site's name hides the shipped one, which becomes base_NAME. It is renamed in the trees of all files
// below the site's, which are then decoded and merged again. No later stage sees two things of one name.
//
// Journals have the new names of tasks. They must depend only on the files, of which a run keeps copies.

// shippedFolder is in the paths of the playbooks that come with the program.
const shippedFolder = "etcdplay:playbooks/"

// symbol is a declared name. kind is var, local, output, phase or task.
type symbol struct{ kind, name string }

type declaration struct {
	symbol
	at hcl.Range // of the name
}

// hideShippedNames renames what a shipped playbook in base declares under a name of the site. It warns of
// variables, since messages and docs go on using their shipped names.
func hideShippedNames(site, base *Playbook) (found engine.Diagnostics) {
	renamed := hideNames(site, base, func(d declaration) bool {
		return strings.HasPrefix(d.at.Filename, shippedFolder) && !site.knows(base, d.symbol)
	})
	for _, v := range site.Variables {
		if name, ok := renamed[symbol{"var", v.Name}]; ok {
			found = append(found, diag.Warn(diag.New(diag.DuplicateName, "Variable hides a shipped one", v.NameRange, v.Place,
				"The shipped playbook has a variable %q too. --var %[1]s sets only yours, and --var %[2]s sets the shipped one. "+
					"Rename yours. If you only want another default, write presets { %[1]s = ... } instead.", v.Name, name)))
		}
	}
	return found
}

// knows reports whether the site playbook p was written for a base that had this name already. To
// declare it again is a mistake then.
func (p *Playbook) knows(base *Playbook, s symbol) bool {
	switch s.kind {
	case "var": // one that is added later has a default
		return slices.ContainsFunc(p.Site.Presets, func(x *Expr) bool { return x.Name == s.name }) ||
			slices.ContainsFunc(base.Variables, func(v *Variable) bool { return v.Name == s.name && v.Block.Body.Attributes["default"] == nil })
	case "phase":
		return slices.ContainsFunc(p.Site.Phases, func(ph *Phase) bool { return ph.Name == s.name && (ph.Anchor == nil || ph.Anchor.Task == s.name) })
	case "task":
		return slices.ContainsFunc(p.Site.Overrides, func(o *Override) bool { return o.Name == s.name }) ||
			slices.ContainsFunc(p.Site.Drops, func(d *Drop) bool { return d.Name == s.name }) ||
			slices.ContainsFunc(p.Site.Added, func(t *Task) bool { return t.Name == s.name && t.Anchor != nil && t.Anchor.Task == s.name })
	}
	return false
}

// hideNames renames the declarations of base that the site has too, if they yield. It returns the new names.
func hideNames(site, base *Playbook, yields func(declaration) bool) map[symbol]string {
	own, taken, renamed := map[symbol]bool{}, map[symbol]bool{}, map[symbol]string{}
	for _, d := range site.declarations() {
		own[d.symbol] = true
	}
	for p := base; p != nil; p = p.Base { // the lower ones have what was dropped
		for _, d := range p.declarations() {
			taken[d.symbol] = true
		}
	}
	for _, d := range base.declarations() {
		if !own[d.symbol] || !yields(d) {
			continue
		}
		free := d.symbol
		for own[free] || taken[free] {
			free.name = "base_" + free.name
		}
		renamed[d.symbol], taken[free] = free.name, true
	}
	if len(renamed) > 0 {
		*base = *base.renamed(renamed)
	}
	return renamed
}

// declarations lists the names of a playbook; of a site playbook that is not merged, those in its file.
func (p *Playbook) declarations() (list []declaration) {
	add := func(kind, name string, at hcl.Range) {
		if name != "" {
			list = append(list, declaration{symbol{kind, name}, at})
		}
	}
	for _, v := range p.Variables {
		add("var", v.Name, v.NameRange)
	}
	for _, l := range p.Locals {
		add("local", l.Name, l.Expr.NameRange)
	}
	for _, o := range p.Outputs {
		add("output", o.Name, o.NameRange)
	}
	phases := p.Phases
	if p.Site != nil && p.Base == nil {
		phases = append(slices.Clone(p.Site.Phases), &Phase{Tasks: p.Site.Added})
	}
	for _, ph := range phases {
		add("phase", ph.Name, ph.NameRange)
		for _, t := range ph.All() {
			add("task", t.Name, t.NameRange)
		}
	}
	return list
}

// renamed changes the names in all files of p, and returns the playbook that they make then.
func (p *Playbook) renamed(names map[symbol]string) *Playbook {
	for _, f := range p.File.WithFragments() {
		f.ownBody()
		f.renameIn(f.Body, names)
	}
	out, _ := Decode(p.File, "") // the findings were reported for p
	if p.Base != nil {
		out, _ = merge(out, p.Base.renamed(names)) // as above
	}
	return out
}

// renameIn changes the names in the blocks of body, and in their expressions.
func (f *File) renameIn(body *hclsyntax.Body, names map[symbol]string) {
	labelKinds := map[string]string{"variable": "var", "output": "output", "phase": "phase", "task": "task", "override": "task", "drop": "task"}
	argumentKinds := map[string]string{"locals": "local", "presets": "var"}
	for _, b := range body.Blocks {
		if last := len(b.Labels) - 1; last >= 0 {
			if name, ok := names[symbol{labelKinds[b.Type], b.Labels[last]}]; ok {
				b.Labels[last] = name
				f.noteRename(b.LabelRanges[last], diag.Quote(name))
			}
		}
		for _, a := range sortedAttributes(b.Body) {
			if name, ok := names[symbol{argumentKinds[b.Type], a.Name}]; ok {
				delete(b.Body.Attributes, a.Name)
				a.Name, b.Body.Attributes[name] = name, a
				f.noteRename(a.NameRange, name)
			}
			for _, r := range scope.References(a.Expr) {
				if name, ok := names[symbol{r.Root, r.Name}]; ok {
					at := r.Traversal[1].SourceRange()
					r.Traversal[1] = hcl.TraverseAttr{Name: name, SrcRange: at} // the tree shares this slice
					f.noteRename(at, "."+name)
				}
			}
		}
		f.renameIn(b.Body, names)
	}
}

// noteRename replaces an earlier rename at the same place.
func (f *File) noteRename(at hcl.Range, text string) {
	f.renames = slices.DeleteFunc(f.renames, func(e Edit) bool { return e.Start == at.Start.Byte })
	f.renames = append(f.renames, Edit{at.Start.Byte, at.End.Byte, text})
}

// CurrentText is Text with the names that hidden declarations have got, so that it means the same in a site playbook.
func (e *Expr) CurrentText() string {
	at := e.Range()
	text := e.Text()
	lastFirst := func(a, b Edit) int { return b.Start - a.Start }
	for _, rename := range slices.SortedFunc(slices.Values(e.File.renames), lastFirst) {
		if at.ContainsOffset(rename.Start) {
			text = text[:rename.Start-at.Start.Byte] + rename.Text + text[rename.End-at.Start.Byte:]
		}
	}
	return text
}
