package syntax

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// A phase block in a site playbook is a new phase, with before or after. With the name of a phase of the
// base, it adds rescue and always tasks to that one.

// decodePhaseAnchor decodes the before or after argument of a phase; nil if it has neither.
func (d *decoder) decodePhaseAnchor(o *block) (anchor *Anchor) {
	for _, name := range []string{"before", "after"} {
		e := o.attrs[name]
		switch {
		case e == nil:
			continue
		case anchor != nil:
			d.add(diag.New(diag.SitePhase, "Both before and after", e.NameRange, e.Place, "A phase can have only one position. Remove one of the two."))
			continue
		}
		anchor = &Anchor{Before: name == "before", Expr: e}
		if t, found := hcl.AbsTraversalForExpr(e.Expression); !found.HasErrors() && len(t) == 2 && t.RootName() == "phase" {
			if step, ok := t[1].(hcl.TraverseAttr); ok {
				anchor.Task = step.Name
				continue
			}
		}
		d.add(diag.New(diag.SitePhase, "Invalid phase reference", e.Range(), e.Place, "%s must name a phase of the base. Write %s = phase.NAME.", name, name))
	}
	return anchor
}

func (x *extension) findPhase(name string) int {
	return slices.IndexFunc(x.out.Phases, func(p *Phase) bool { return p.Name == name && name != "" })
}

// placePhase applies a phase block of the site.
func (x *extension) placePhase(ph *Phase) {
	for _, t := range ph.All() {
		if list, i := x.findTask(t.Name); list != nil && (*list)[i].File.Main() != t.File.Main() {
			x.add(duplicateTask(t, (*list)[i].NameRange))
			return
		}
	}
	var names []string
	for _, p := range x.out.Phases {
		if p.Name != "" {
			names = append(names, p.Name)
		}
	}
	switch i := x.findPhase(ph.Name); {
	case i >= 0 && (ph.Anchor != nil || ph.When != nil || ph.Hosts != nil || ph.Description != "" || len(ph.Tasks) > 0):
		x.add(diag.New(diag.SitePhase, "Phase of the base", ph.Range, ph.Place,
			"%s has a phase %q, so this block can only add rescue and always to it. Place other tasks with before or after, outside of the block. A new phase needs another name.", x.base.File.Name, ph.Name))
	case i >= 0:
		x.addCleanup(x.out.Phases[i], ph)
	case ph.Anchor == nil:
		x.add(diag.New(diag.SitePhase, "Missing before or after", ph.Range, ph.Place,
			"%s has no phase %q.%s To add one, write before = phase.NAME or after = phase.NAME.", x.base.File.Name, ph.Name, diag.DidYouMean(ph.Name, names)))
	case ph.Anchor.Task == "": // already reported
	case x.findPhase(ph.Anchor.Task) < 0:
		x.add(diag.New(diag.SitePhase, "Unknown phase in the base playbook", ph.Anchor.Expr.Range(), ph.Place,
			"%s has no phase %q.%s", x.base.File.Name, ph.Anchor.Task, diag.DidYouMean(ph.Anchor.Task, names)))
	default:
		x.insertPhase(ph)
	}
}

// insertPhase puts a new phase next to its anchor. Phases with the same anchor keep their written order.
func (x *extension) insertPhase(ph *Phase) {
	i := x.findPhase(ph.Anchor.Task)
	if !ph.Anchor.Before {
		for i++; i < len(x.out.Phases) && x.addsPhase(x.out.Phases[i]) && !x.out.Phases[i].Anchor.Before; i++ {
		}
	}
	c := *ph
	c.Tasks, c.Rescue, c.Always = slices.Clone(ph.Tasks), slices.Clone(ph.Rescue), slices.Clone(ph.Always)
	x.out.Phases = slices.Insert(x.out.Phases, i, &c)
	for _, t := range ph.All() {
		what := fmt.Sprintf("%s in phase %s, %s %s", t.typeAndName(), ph.Name, ph.Anchor.Expr.Name, ph.Anchor.Task)
		x.recordChange(Change{Kind: Added, Task: t.Name, Range: t.Range, What: what, ReliesOn: ph.Anchor.reliesOn("phase")})
	}
}

// addsPhase reports whether a phase of the result is one that this site has placed.
func (x *extension) addsPhase(ph *Phase) bool {
	return slices.ContainsFunc(x.site.Site.Phases, func(own *Phase) bool { return own.Block == ph.Block })
}

// addCleanup appends the rescue and always tasks of the site's block to a phase of the base.
func (x *extension) addCleanup(to, ph *Phase) {
	if len(to.Rescue)+len(to.Always) == 0 { // nothing undoes these tasks, so they were not written to be repeated
		for _, t := range to.Tasks {
			if t.Anchor == nil {
				to.Kept = append(slices.Clip(to.Kept), t.Name)
			}
		}
	}
	to.Rescue, to.Always = append(to.Rescue, ph.Rescue...), append(to.Always, ph.Always...)
	for i, t := range ph.All() {
		part := "rescue"
		if i >= len(ph.Rescue) {
			part = "always"
		}
		x.recordChange(Change{Kind: Added, Task: t.Name, Range: t.Range, What: fmt.Sprintf("%s in %s of phase %s", t.typeAndName(), part, ph.Name)})
	}
}

// insertAddedPhases writes the phases that site playbooks add: before the next phase of the lowest base, or at
// the end.
func (r *resolver) insertAddedPhases() {
	var waiting strings.Builder
	for _, ph := range r.p.Phases {
		i := slices.IndexFunc(r.root.Phases, func(p *Phase) bool { return p.Range == ph.Range })
		if i < 0 {
			waiting.WriteString(r.addedPhase(ph) + "\n\n")
			continue
		}
		if waiting.Len() > 0 {
			r.insertAbove(ph.Range, waiting.String())
			waiting.Reset()
		}
	}
	if end := len(r.root.File.Source); waiting.Len() > 0 {
		r.addEdits(r.root.File, Edit{end, end, "\n" + waiting.String()})
	}
}

func (r *resolver) addedPhase(ph *Phase) string {
	var text strings.Builder
	text.WriteString(commentLine("added at %s", fileAndLine(ph.Range)) + "phase " + diag.Quote(ph.Name) + " {\n")
	if ph.Description != "" {
		text.WriteString("description = " + diag.Quote(ph.Description) + "\n")
	}
	for _, x := range []*Expr{ph.When, ph.Hosts} {
		if x != nil {
			text.WriteString(x.Name + " = " + r.expressionText(x) + "\n")
		}
	}
	return text.String() + r.addedTasks(ph.Tasks) + r.addedPart("rescue", ph.Rescue) + r.addedPart("always", ph.Always) + "}"
}

func (r *resolver) addedTasks(tasks []*Task) (text string) {
	for _, t := range tasks {
		text += "\n" + r.addedBlock(t.File, t.Block, r.taskEdits(t)) + "\n"
	}
	return text
}

// addedPart returns a rescue or always block; "" without tasks.
func (r *resolver) addedPart(name string, tasks []*Task) string {
	if len(tasks) == 0 {
		return ""
	}
	return "\n" + name + " {" + r.addedTasks(tasks) + "}\n"
}

// editPart edits the rescue or always of a phase of the lowest base, which may not have that block.
func (r *resolver) editPart(ph *Phase, name string, were, are []*Task) {
	if len(were) > 0 || len(are) == 0 {
		r.editTasks(were, are)
		return
	}
	if always := findSplicedBlock(r.findFile(ph.Range), ph.Block.Body, "always"); always != nil && name == "rescue" {
		r.insertAbove(always.TypeRange, r.addedPart(name, are))
		return
	}
	r.addEdits(r.findFile(ph.Range), appendToBlock(ph.Block, r.addedPart(name, are)))
}
