package syntax

import (
	"cmp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Decode reads the blocks of a playbook file. tool is the version of etcdplay, which
// required_version is compared with unless it is "". Playbook is nil if the file has
// no playbook block or several, or the block asks for another language or version.
func Decode(f *File, tool string) (*Playbook, engine.Diagnostics) {
	p := &Playbook{File: f}
	d := &decoder{file: f, tool: tool, playbook: p}
	if !d.findHeader(f, p) {
		return nil, diag.Sort(d.found)
	}
	for _, file := range f.WithFragments() {
		d.checkFile(file)
	}
	var loose *Phase // the phase without a name that tasks outside any phase are added to
	for b := range d.spliceBlocks(f.Body) {
		switch b.Type {
		case "playbook":
		case "headline":
			d.decodeHeadline(b, p)
		case "phase":
			loose = nil
			d.decodePhase(b, p)
		case "presets", "override", "drop":
			d.decodeSiteBlock(b, p)
		case "task":
			t := d.decodeTask(b)
			switch {
			case t == nil:
			case p.Site != nil:
				p.Site.Added = append(p.Site.Added, t)
			default:
				if loose == nil {
					loose = &Phase{Range: t.Range}
					p.Phases = append(p.Phases, loose)
				}
				loose.Tasks = append(loose.Tasks, t)
			}
		default:
			d.reportUnsupportedBlock(b, diag.Place{In: blockTitle(b)}, "A playbook", []string{"variable", "locals", "task", "phase", "output"})
		}
	}
	d.checkDuplicateNames(p)
	if len(d.found) == 0 && len(f.Body.Blocks) == 1 && p.Site == nil {
		d.add(diag.New(diag.EmptyPlaybook, "Empty playbook", p.Header.Range, diag.Place{In: blockTitle(f.Body.Blocks[0])},
			"This playbook has no tasks. Write task \"TYPE\" \"NAME\" { … }."))
	}
	return p, diag.Sort(d.found)
}

// checkFile reports what is wrong in a file, whatever its blocks are.
func (d *decoder) checkFile(f *File) {
	for _, a := range sortedAttributes(f.Body) {
		if slices.Contains([]string{"variable", "locals", "task", "phase", "output", "headline", "presets", "override", "drop"}, a.Name) {
			d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, diag.Place{},
				"%s is a block, so it has no equals sign. Write %s { … }.", a.Name, a.Name))
			continue
		}
		d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, diag.Place{},
			"%q is outside any block. Write a named value in locals { … }, and an input as variable %q { … }.", a.Name, a.Name))
	}
	for _, r := range f.splitSequences {
		d.add(diag.Warn(diag.New(diag.SplitSequence, "Line break in a template", r, diag.Place{In: enclosingBlock(f.Body, r.Start.Byte)},
			"This ${ } or %%{ } spans several lines, which HCL formatters can corrupt. Write it on one line. If that is too long, move a part of it to locals.")))
	}
}

func (d *decoder) decodeVariable(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	o := d.openBlock(b, place, "type", "default", "description", "sensitive", "nullable", "needs_elements", "source", "deprecated")
	o.allowBlocks("validation")
	labels, ok := o.requireLabels("NAME")
	if !ok {
		return
	}
	v := &Variable{Name: labels[0], File: d.file, Block: b, Range: headerRange(b), NameRange: b.LabelRanges[0], Place: place}
	o.checkName("variable", v.Name, v.NameRange)
	v.Default = o.attrs["default"]
	if v.Type = cmp.Or(o.attrs["type"], inferType(v.Default)); v.Type == nil {
		o.requireArgument("type")
	}
	v.Description, _ = o.stringArgument("description")
	v.Sensitive = o.boolArgument("sensitive")
	v.Nullable = o.boolArgument("nullable") || o.attrs["nullable"] == nil && v.Default != nil && v.Default.Text() == "null"
	v.NeedsElements = o.boolArgument("needs_elements")
	v.Source = d.decodeSource(o, place)
	v.Deprecated, _ = o.stringArgument("deprecated")
	for _, inner := range b.Body.Blocks {
		if inner.Type == "validation" {
			v.Validations = append(v.Validations, d.decodeCondition(inner, place))
		}
	}
	p.Variables = append(p.Variables, v)
}

// decodeSource returns "" unless the variable declares that it names a source.
func (d *decoder) decodeSource(o *block, place diag.Place) sourcename.Kind {
	text, where := o.stringArgument("source")
	kind := sourcename.Kind(text)
	if kind == "" || slices.Contains(sourcename.ListKinds(), kind) {
		return kind
	}
	d.add(diag.New(diag.NotLiteral, "Unknown kind of source", where, place, `Write "snapshot", "moment" or "keys".`))
	return ""
}

// inferType returns the type of a default that is a literal string, number or bool; else nil.
func inferType(x *Expr) *Expr {
	if x == nil {
		return nil
	}
	inner := x.Expression
	if text, ok := inner.(*hclsyntax.TemplateExpr); ok && text.IsStringLiteral() {
		inner = text.Parts[0]
	}
	literal, ok := inner.(*hclsyntax.LiteralValueExpr)
	if !ok || !literal.Val.Type().IsPrimitiveType() {
		return nil
	}
	ty := *x
	ty.Expression = &hclsyntax.ScopeTraversalExpr{Traversal: hcl.Traversal{hcl.TraverseRoot{Name: literal.Val.Type().FriendlyName()}}, SrcRange: x.Range()}
	return &ty
}

func (d *decoder) decodeLocals(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	o := d.openBlock(b, place)
	o.allowBlocks()
	o.requireLabels()
	for _, a := range sortedAttributes(b.Body) {
		o.checkName("local", a.Name, a.NameRange)
		p.Locals = append(p.Locals, &Local{Name: a.Name, Expr: d.newExpr(a, place)})
	}
}

func (d *decoder) decodeOutput(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	o := d.openBlock(b, place, "value", "description", "sensitive")
	o.allowBlocks()
	labels, ok := o.requireLabels("NAME")
	if !ok {
		return
	}
	out := &Output{Name: labels[0], File: d.file, Block: b, Range: headerRange(b), NameRange: b.LabelRanges[0], Place: place}
	o.checkName("output", out.Name, out.NameRange)
	out.Value = o.requireArgument("value")
	if out.Description, _ = o.stringArgument("description"); out.Name == "inventory_members" { // which means the same everywhere
		out.Description = cmp.Or(out.Description, "The new value for members in the cluster block of the inventory.")
	}
	out.Sensitive = o.boolArgument("sensitive")
	p.Outputs = append(p.Outputs, out)
}

func (d *decoder) decodePhase(b *hclsyntax.Block, p *Playbook) {
	place := diag.Place{In: blockTitle(b)}
	allowed, list := append([]string{"description", "when"}, hostArguments...), &p.Phases
	if p.Site != nil {
		allowed, list = append(allowed, "before", "after"), &p.Site.Phases
		d.isSite = false // the tasks of a phase run in their written order
		defer func() { d.isSite = true }()
	}
	o := d.openBlock(b, place, allowed...)
	ph := &Phase{Block: b, Range: headerRange(b), Place: place, Anchor: d.decodePhaseAnchor(o)}
	if labels, ok := o.requireLabels("NAME"); ok {
		ph.Name, ph.NameRange = labels[0], b.LabelRanges[0]
		o.checkName("phase", ph.Name, ph.NameRange)
	}
	ph.Description, _ = o.stringArgument("description")
	ph.When, ph.Hosts = o.attrs["when"], d.findOneOf(o, hostArguments...)
	seen := map[string]int{}
	for inner := range d.spliceBlocks(b.Body) {
		switch inner.Type {
		case "task":
			if line := max(seen["rescue"], seen["always"]); line > 0 {
				d.add(diag.New(diag.UnsupportedBlock, "Task after rescue or always", headerRange(inner), diag.Place{In: blockTitle(inner)},
					"Write the tasks of a phase before its rescue and always blocks: that is the order in which they run. Move this task above line %d.", line))
			}
			if t := d.decodeTask(inner); t != nil {
				ph.Tasks = append(ph.Tasks, t)
			}
		case "rescue", "always":
			if line := seen[inner.Type]; line > 0 {
				d.add(diag.New(diag.DuplicateBlock, "Block given twice", headerRange(inner), place, "This phase already has a block %q at line %d. Put all its tasks in one block.", inner.Type, line))
			}
			if line := seen["always"]; line > 0 && inner.Type == "rescue" {
				d.add(diag.New(diag.UnsupportedBlock, "Rescue after always", headerRange(inner), place, "Write rescue before always: that is the order in which they run. Move it above line %d.", line))
			}
			seen[inner.Type] = inner.TypeRange.Start.Line
			tasks := d.decodeTasks(inner, place)
			if inner.Type == "rescue" {
				ph.Rescue = append(ph.Rescue, tasks...)
			} else {
				ph.Always = append(ph.Always, tasks...)
			}
		default:
			d.reportUnsupportedBlock(inner, place, b.Type, []string{"task", "rescue", "always"})
		}
	}
	ph.offerHosts()
	if len(ph.Tasks) == 0 && len(ph.Rescue) > 0 && len(ph.Always) == 0 && (p.Site == nil || ph.Anchor != nil) {
		d.add(diag.Warn(diag.New(diag.EmptyPhase, "Rescue block never runs", ph.Range, place, "This phase has no tasks that could fail. Write them before the rescue block.")))
	}
	if len(b.Body.Blocks) == 0 {
		d.add(diag.New(diag.EmptyPhase, "Empty phase", ph.Range, place, "This phase has no tasks. Write one, or remove the phase."))
	}
	*list = append(*list, ph)
}

func (d *decoder) decodeTasks(b *hclsyntax.Block, place diag.Place) []*Task {
	o := d.openBlock(b, place)
	for _, a := range sortedAttributes(b.Body) {
		d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, place, "%s", unsupportedDetail(b.Type, "argument", a.Name, []string{})))
	}
	o.requireLabels()
	var tasks []*Task
	for inner := range d.spliceBlocks(b.Body) {
		if inner.Type != "task" {
			d.reportUnsupportedBlock(inner, place, b.Type, []string{"task"})
		} else if t := d.decodeTask(inner); t != nil {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func (d *decoder) decodeCondition(b *hclsyntax.Block, place diag.Place) *Condition {
	o := d.openBlock(b, place, "condition", "error_message")
	o.allowBlocks()
	o.requireLabels()
	return &Condition{Condition: o.requireArgument("condition"), Message: o.requireArgument("error_message"), Range: headerRange(b)}
}
