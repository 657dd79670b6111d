package syntax

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"
	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Site is what a site playbook changes in its base, the playbook that it extends.
type Site struct {
	Extends   *Extends
	Presets   []*Expr // new defaults; each Expr has the name of its variable
	Added     []*Task // each with its anchor
	Phases    []*Phase
	Overrides []*Override
	Drops     []*Drop
}

// Extends is the extends block.
type Extends struct {
	Path       string              // of the base, as written; "" if it is wrong, which has been reported
	Version    string              // constraint on the base's version
	Constraint version.Constraints // the same; nil if it is wrong, which has been reported
	Range      hcl.Range           // of the header
	PathRange  hcl.Range
	Place      diag.Place
}

// Anchor is the task of the base that an added task is placed next to, or the phase for an added phase.
type Anchor struct {
	Before bool // false means after
	Task   string
	Expr   *Expr
}

// Override is an override block: a task without a type, with only the parts that
// replace those of the base.
type Override struct {
	*Task
	Attrs []*Expr // every argument, in the order in which they are written
}

// ChangedNames lists what an override changes: "timeout, retry, +precondition".
func (o *Override) ChangedNames() string {
	var names []string
	for _, a := range o.Attrs {
		names = append(names, a.Name)
	}
	if o.Retry != nil {
		names = append(names, "retry")
	}
	for range o.Pre {
		names = append(names, "+precondition")
	}
	for range o.Post {
		names = append(names, "+postcondition")
	}
	return strings.Join(names, ", ")
}

// Drop is a drop block.
type Drop struct {
	Name      string
	Reason    string
	File      *File
	Task      *Task // of the base; nil before Extend
	Range     hcl.Range
	NameRange hcl.Range
	Place     diag.Place
}

// decodeExtends decodes the extends block of a playbook block, which makes the playbook
// a site playbook.
func (d *decoder) decodeExtends(head *hclsyntax.Block, p *Playbook) {
	for _, b := range head.Body.Blocks {
		if b.Type != "extends" {
			continue
		}
		place := diag.Place{In: blockTitle(b)}
		if p.Site != nil {
			d.add(diag.New(diag.DuplicateBlock, "Block given twice", headerRange(b), place,
				"There is already an extends block at line %d. A site playbook has one base.", p.Site.Extends.Range.Start.Line))
			continue
		}
		e := &Extends{Range: headerRange(b), Place: place}
		p.Site, d.isSite = &Site{Extends: e}, true
		o := d.openBlock(b, place, "version")
		o.allowBlocks()
		if labels, ok := o.requireLabels("PLAYBOOK"); ok {
			e.Path, e.PathRange = labels[0], b.LabelRanges[0]
		}
		if o.requireArgument("version") == nil {
			continue
		}
		var at hcl.Range
		if e.Version, at = o.stringArgument("version"); e.Version == "" {
			continue
		}
		var err error
		if e.Constraint, err = version.NewConstraint(e.Version); err != nil {
			e.Constraint = nil
			d.add(diag.New(diag.BadVersion, "Invalid version constraint", at, place,
				"%q is not a valid version constraint. Write for example \"~> 1.0\" or \">= 1.2.0, < 2.0.0\".", e.Version))
		}
	}
}

// decodeSiteBlock decodes a block that only site playbooks have.
func (d *decoder) decodeSiteBlock(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	if p.Site == nil {
		d.add(diag.New(diag.SitePlaybook, "Not a site playbook", headerRange(b), place,
			"%s changes the playbook that this one extends, but this one has no extends block. Write extends \"BASE.hcl\" { version = \"~> 1.0\" } in the playbook block.", b.Type))
		return
	}
	switch b.Type {
	case "presets":
		d.decodePresets(b, p.Site)
	case "override":
		d.decodeOverride(b, p.Site)
	case "drop":
		d.decodeDrop(b, p.Site)
	}
}

func (d *decoder) decodePresets(b *hclsyntax.Block, s *Site) {
	o := d.openBlock(b, diag.Place{In: blockTitle(b)})
	o.allowBlocks()
	o.requireLabels()
next:
	for _, a := range sortedAttributes(b.Body) {
		for _, p := range s.Presets {
			if p.Name == a.Name {
				d.add(duplicateName("preset", a.Name, a.NameRange, o.place, p.NameRange))
				continue next
			}
		}
		s.Presets = append(s.Presets, o.attrs[a.Name])
	}
}

func (d *decoder) decodeOverride(b *hclsyntax.Block, s *Site) {
	o := d.openBlock(b, diag.Place{In: blockTitle(b)})
	labels, ok := o.requireLabels("TASK")
	if !ok {
		return
	}
	o.place.Task = "task." + labels[0]
	for _, e := range o.attrs {
		e.Place = o.place
	}
	over := &Override{Task: &Task{Name: labels[0], File: d.file, Block: b, Range: headerRange(b), NameRange: b.LabelRanges[0], Place: o.place}}
	d.decodeTaskBody(o, over.Task)
	for _, a := range sortedAttributes(b.Body) {
		over.Attrs = append(over.Attrs, o.attrs[a.Name])
	}
	if over.ChangedNames() == "" && len(b.Body.Blocks) == 0 {
		d.add(diag.New(diag.NoChange, "Empty override", over.Range, over.Place, "This override changes nothing. Write the arguments or blocks to change, or remove it."))
	}
	for _, earlier := range s.Overrides {
		if earlier.Name == over.Name {
			d.add(diag.New(diag.DuplicateBlock, "Task overridden twice", over.Range, over.Place, "There is already an override %q at line %d. Put all changes in one block.", over.Name, earlier.Range.Start.Line))
			return
		}
	}
	s.Overrides = append(s.Overrides, over)
}

func (d *decoder) decodeDrop(b *hclsyntax.Block, s *Site) {
	o := d.openBlock(b, diag.Place{In: blockTitle(b)}, "reason")
	o.allowBlocks()
	labels, ok := o.requireLabels("TASK")
	if !ok {
		return
	}
	o.place.Task = "task." + labels[0]
	drop := &Drop{Name: labels[0], File: d.file, Range: headerRange(b), NameRange: b.LabelRanges[0], Place: o.place}
	switch e, written := o.attrs["reason"]; {
	case !written:
		d.add(diag.New(diag.MissingArgument, "Missing required argument", drop.Range, o.place,
			"drop needs the argument \"reason\". Say why this site does not need the task: the plan and the run journal show it."))
	default:
		e.Place = o.place
		if drop.Reason, _ = o.stringArgument("reason"); strings.TrimSpace(drop.Reason) == "" {
			if x, ok := e.Expression.(*hclsyntax.TemplateExpr); ok && x.IsStringLiteral() {
				d.add(diag.New(diag.UnsuitableValue, "Unsuitable value", e.Range(), o.place, "reason is empty. Say why this site does not need the task: the plan and the run journal show it."))
			}
		}
	}
	for _, earlier := range s.Drops {
		if earlier.Name == drop.Name {
			d.add(diag.New(diag.DuplicateBlock, "Task dropped twice", drop.Range, o.place, "There is already a drop %q at line %d. Remove one of the two.", drop.Name, earlier.Range.Start.Line))
			return
		}
	}
	s.Drops = append(s.Drops, drop)
}

// decodeAnchor decodes the before or after argument of a task.
func (d *decoder) decodeAnchor(t *Task, e *Expr) {
	if t.Type == "" { // an override
		d.add(diag.New(diag.MisplacedTask, "Override cannot move a task", e.NameRange, e.Place, "An override cannot change the position of a task. To run it elsewhere, drop this task and add one of your own there."))
		return
	}
	if t.Anchor != nil {
		d.add(diag.New(diag.MisplacedTask, "Both before and after", e.NameRange, e.Place, "A task can have only one position. Remove one of the two."))
		return
	}
	t.Anchor = &Anchor{Before: e.Name == "before", Expr: e}
	x, ok := e.Expression.(*hclsyntax.ScopeTraversalExpr)
	if ok && len(x.Traversal) == 2 && x.Traversal.RootName() == "task" {
		if step, ok := x.Traversal[1].(hcl.TraverseAttr); ok {
			t.Anchor.Task = step.Name
			return
		}
	}
	example := "NAME"
	if s, found := e.Value(nil); !found.HasErrors() && s.Type().FriendlyName() == "string" && s.IsKnown() && !s.IsNull() && nameForm.MatchString(s.AsString()) {
		example = s.AsString()
	}
	d.add(diag.New(diag.MisplacedTask, "Invalid task reference", e.Range(), e.Place, "%s must name a task of the base. Write %s = task.%s.", e.Name, e.Name, example))
}

// checkAnchor reports a task without before or after in a site playbook, and one with
// either in any other playbook.
func (d *decoder) checkAnchor(t *Task) {
	switch {
	case d.isSite && t.Anchor == nil:
		d.add(diag.New(diag.MisplacedTask, "Missing before or after", t.Range, t.Place,
			"A site playbook must say where to add a task. Write before = task.NAME or after = task.NAME, with a task of the base."))
	case !d.isSite && t.Anchor != nil:
		d.add(diag.New(diag.SitePlaybook, "Not a site playbook", t.Anchor.Expr.NameRange, t.Place,
			"%s is only for tasks that a site playbook adds to its base. In this playbook, tasks run in the order in which they are written: remove the argument, and move the task.", t.Anchor.Expr.Name))
	}
}

// Kind is the kind of a change that a site playbook makes.
type Kind string

const (
	Preset  Kind = "preset"
	Added   Kind = "added"
	Changed Kind = "changed"
	Dropped Kind = "dropped"
)

// Change is one difference between a site playbook and its base.
type Change struct {
	Kind  Kind
	Task  string // its name; "" for a preset
	What  string // `exec "silence" before old`
	Why   string // the reason of a drop; "" for other kinds
	Range hcl.Range
	// ReliesOn is the item of the base that has to run for the change to work as written, such as "task.old": the task
	// that is changed, or the task or phase that an added task follows. It is "" for other changes.
	ReliesOn string
}

// reliesOn returns Change.ReliesOn for what is placed by the anchor. root is "task" or "phase".
func (a *Anchor) reliesOn(root string) string {
	if a.Before {
		return ""
	}
	return root + "." + a.Task
}

// typeAndName names a task in a list of changes: `exec "silence"`.
func (t *Task) typeAndName() string { return fmt.Sprintf("%s %q", t.Type, t.Name) }

// lockedAt returns the header of the task, or of the last override, that locks it.
func (t *Task) lockedAt() hcl.Range {
	for _, o := range slices.Backward(t.Overrides) {
		if o.Locked {
			return o.Range
		}
	}
	return t.Range
}
