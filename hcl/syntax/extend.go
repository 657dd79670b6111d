package syntax

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Extend merges a site playbook with its base into a new playbook, whose parts know
// the files that they come from. The findings are about changes that the base does not
// allow; references are left to package check. site is not changed. base is changed only
// if the site declares a name of a shipped playbook: that one is renamed to base_NAME.
func Extend(site, base *Playbook) (*Playbook, engine.Diagnostics) {
	warnings := hideShippedNames(site, base)
	out, found := merge(site, base)
	return out, diag.Sort(append(warnings, found...))
}

func merge(site, base *Playbook) (*Playbook, engine.Diagnostics) {
	x := &extension{site: site, base: base, out: &Playbook{
		File:      site.File,
		Header:    site.Header,
		Variables: slices.Clone(base.Variables),
		Locals:    append(slices.Clone(base.Locals), site.Locals...),
		Outputs:   append(slices.Clone(base.Outputs), site.Outputs...),
		Headline:  cmp.Or(site.Headline, base.Headline),
		Site:      site.Site,
		Base:      base,
		Dropped:   slices.Clone(base.Dropped),
	}}
	x.out.Header.Description = cmp.Or(x.out.Header.Description, base.Header.Description)
	if theirs := base.Header.RequiredVersion; theirs != "" && x.out.Header.RequiredVersion != "" {
		x.out.Header.RequiredVersion = theirs + ", " + x.out.Header.RequiredVersion
	} else if theirs != "" {
		x.out.Header.RequiredVersion = theirs
	}
	for _, p := range base.Phases {
		c := *p
		c.Tasks, c.Rescue, c.Always = slices.Clone(p.Tasks), slices.Clone(p.Rescue), slices.Clone(p.Always)
		x.out.Phases = append(x.out.Phases, &c)
	}
	x.checkDuplicateNames()
	x.applyPresets()
	x.out.Variables = append(x.out.Variables, site.Variables...)
	for _, ph := range site.Site.Phases {
		x.placePhase(ph)
	}
	for _, t := range site.Site.Added {
		x.placeTask(t)
	}
	for _, o := range site.Site.Overrides {
		x.applyOverride(o)
	}
	for _, d := range site.Site.Drops {
		x.dropTask(d)
	}
	x.out.Phases = slices.DeleteFunc(x.out.Phases, func(p *Phase) bool { return len(p.All()) == 0 })
	slices.SortStableFunc(x.out.Changes, func(a, b Change) int { return a.Range.Start.Byte - b.Range.Start.Byte })
	x.out.Changes = append(slices.Clone(base.Changes), x.out.Changes...)
	return x.out, x.found
}

type extension struct {
	site, base, out *Playbook
	found           engine.Diagnostics
}

func (x *extension) add(d engine.Diagnostic) { x.found = append(x.found, d) }

func (x *extension) recordChange(c Change) { x.out.Changes = append(x.out.Changes, c) }

// checkDuplicateNames reports names that both the site and its base declare.
func (x *extension) checkDuplicateNames() {
	for _, v := range x.site.Variables {
		if i := slices.IndexFunc(x.base.Variables, func(b *Variable) bool { return b.Name == v.Name }); i >= 0 {
			d := duplicateName("variable", v.Name, v.NameRange, v.Place, x.base.Variables[i].NameRange)
			d.Detail += fmt.Sprintf(" To change its default, write presets { %s = ... }.", v.Name)
			x.add(d)
		}
	}
	for _, l := range x.site.Locals {
		if i := slices.IndexFunc(x.base.Locals, func(b *Local) bool { return b.Name == l.Name }); i >= 0 {
			x.add(duplicateName("local", l.Name, l.Expr.NameRange, l.Expr.Place, x.base.Locals[i].Expr.NameRange))
		}
	}
	for _, o := range x.site.Outputs {
		if i := slices.IndexFunc(x.base.Outputs, func(b *Output) bool { return b.Name == o.Name }); i >= 0 {
			x.add(duplicateName("output", o.Name, o.NameRange, o.Place, x.base.Outputs[i].NameRange))
		}
	}
}

// applyPresets replaces defaults of the base by those of the site.
func (x *extension) applyPresets() {
	for _, p := range x.site.Site.Presets {
		i := slices.IndexFunc(x.out.Variables, func(v *Variable) bool { return v.Name == p.Name })
		if i < 0 {
			var names []string
			for _, v := range x.base.Variables {
				names = append(names, v.Name)
			}
			detail := fmt.Sprintf("%s declares no variable %q.%s", x.base.File.Name, p.Name, diag.DidYouMean(p.Name, names))
			if slices.ContainsFunc(x.site.Variables, func(v *Variable) bool { return v.Name == p.Name }) {
				detail = fmt.Sprintf("The variable %q is declared in this file, and presets change variables of the base. Write default in its block.", p.Name)
			}
			x.add(diag.New(diag.UndeclaredValue, "Undeclared variable", p.NameRange, p.Place, "%s", detail))
			continue
		}
		v := *x.out.Variables[i]
		v.Default, v.Preset = p, true
		x.out.Variables[i] = &v
		what := p.Name
		if text := p.Text(); !v.Sensitive && !strings.Contains(text, "\n") {
			what += " = " + text
		}
		x.recordChange(Change{Kind: Preset, What: what, Range: p.NameRange})
	}
}

// Text is the expression as it is written.
func (e *Expr) Text() string {
	r := e.Range()
	return string(e.File.Source[r.Start.Byte:r.End.Byte])
}

// findTask returns the list that holds the task of that name, and its index there;
// nil if there is none.
func (x *extension) findTask(name string) (*[]*Task, int) {
	for _, p := range x.out.Phases {
		for _, list := range []*[]*Task{&p.Tasks, &p.Rescue, &p.Always} {
			if i := slices.IndexFunc(*list, func(t *Task) bool { return t.Name == name }); i >= 0 {
				return list, i
			}
		}
	}
	return nil, 0
}

// placeTask inserts an added task next to its anchor. Tasks with the same anchor keep
// the order in which they are written.
func (x *extension) placeTask(t *Task) {
	if t.Anchor == nil || t.Anchor.Task == "" {
		return // already reported
	}
	if list, i := x.findTask(t.Name); list != nil {
		if (*list)[i].File.Main() != t.File.Main() {
			x.add(duplicateTask(t, (*list)[i].NameRange))
		}
		return
	}
	e := t.Anchor.Expr
	list, i := x.findTask(t.Anchor.Task)
	if list == nil {
		detail := x.missingTaskDetail(t.Anchor.Task)
		if own := x.addedTask(t.Anchor.Task); own != nil {
			detail = fmt.Sprintf("Task %q is itself added by this file, at line %d. Write it above this one.", own.Name, own.Range.Start.Line)
		}
		x.add(diag.New(diag.NoBaseTask, "Unknown task in the base playbook", e.Range(), e.Place, "%s", detail))
		return
	}
	if !t.Anchor.Before {
		for i++; i < len(*list) && x.isPlacedAfter((*list)[i], t.Anchor.Task); i++ {
		}
	}
	*list = slices.Insert(*list, i, t)
	what := fmt.Sprintf("%s %s %s", t.typeAndName(), e.Name, t.Anchor.Task)
	x.recordChange(Change{Kind: Added, Task: t.Name, What: what, Range: t.Range, ReliesOn: t.Anchor.reliesOn("task")})
}

// isPlacedAfter reports whether this site placed t after the task of that name,
// directly or after others that are.
func (x *extension) isPlacedAfter(t *Task, name string) bool {
	for t != nil && t.File.Main() == x.site.File && t.Anchor != nil && !t.Anchor.Before {
		if t.Anchor.Task == name {
			return true
		}
		if t.Anchor.Task == t.Name {
			return false
		}
		t = x.addedTask(t.Anchor.Task)
	}
	return false
}

// addedTask returns the task of that name that the site itself adds, or nil.
func (x *extension) addedTask(name string) *Task {
	if i := slices.IndexFunc(x.site.Site.Added, func(t *Task) bool { return t.Name == name }); i >= 0 {
		return x.site.Site.Added[i]
	}
	return nil
}

// missingTaskDetail says why the base has no task of that name, or what was meant.
func (x *extension) missingTaskDetail(name string) string {
	for _, d := range x.out.Dropped {
		if d.Name == name {
			return fmt.Sprintf("Task %q was dropped at %s line %d.", name, d.Range.Filename, d.Range.Start.Line)
		}
	}
	var names []string
	for _, p := range x.base.Phases {
		for _, t := range p.All() {
			names = append(names, t.Name)
		}
	}
	for _, ph := range x.base.Phases {
		if ph.Name == name {
			return fmt.Sprintf("%q is a phase of %s, and a site playbook can change only tasks. Name one of its tasks.", name, x.base.File.Name)
		}
	}
	return fmt.Sprintf("%s has no task %q.%s", x.base.File.Name, name, diag.DidYouMean(name, names))
}

// applyOverride replaces the parts of a task that an override block writes, and adds
// its conditions.
func (x *extension) applyOverride(o *Override) {
	list, i := x.findChangeable(o.Name, "Override", o.Task)
	if list == nil {
		return
	}
	t := *(*list)[i]
	t.Overrides = append(slices.Clone(t.Overrides), o)
	for _, a := range o.Attrs {
		t.replaceArgument(o, a)
	}
	t.Pre = append(slices.Clone(t.Pre), o.Pre...)
	t.Post = append(slices.Clone(t.Post), o.Post...)
	if o.Retry != nil {
		t.Retry = o.Retry
	}
	(*list)[i] = &t
	x.recordChange(Change{Kind: Changed, Task: t.Name, What: t.typeAndName() + ": " + o.ChangedNames(), Range: o.Range, ReliesOn: "task." + t.Name})
}

// replaceArgument replaces one argument.
func (t *Task) replaceArgument(o *Override, a *Expr) {
	switch a.Name {
	case "description":
		t.Description = o.Description
	case "locked":
		t.Locked = o.Locked
	case "keep_going":
		t.KeepGoing = o.KeepGoing
	case "before", "after": // already reported
	default:
		if t.setCommon(a) {
			return
		}
		if i := slices.IndexFunc(t.Args, func(e *Expr) bool { return e.Name == a.Name }); i >= 0 {
			t.Args = slices.Clone(t.Args)
			t.Args[i] = a
			return
		}
		t.Args = append(slices.Clone(t.Args), a)
	}
}

// dropTask removes a task.
func (x *extension) dropTask(d *Drop) {
	list, i := x.findChangeable(d.Name, "Drop", &Task{Range: d.Range, NameRange: d.NameRange, Place: d.Place})
	if list == nil {
		return
	}
	for _, o := range x.site.Site.Overrides {
		if o.Name == d.Name {
			x.add(diag.New(diag.NoChange, "Both override and drop", d.Range, d.Place, "override %q at line %d changes the task that this drops. Keep one of the two.", d.Name, o.Range.Start.Line))
			return
		}
	}
	c := *d
	c.Task = (*list)[i]
	*list = slices.Delete(*list, i, i+1)
	x.out.Dropped = append(x.out.Dropped, &c)
	x.recordChange(Change{Kind: Dropped, Task: d.Name, What: c.Task.typeAndName(), Why: d.Reason, Range: d.Range})
}

// findChangeable finds the task that is to be overridden or dropped, like findTask.
// It reports a task that does not exist or must not be changed, and returns nil. at
// is the override or drop block.
func (x *extension) findChangeable(name, verb string, at *Task) (*[]*Task, int) {
	list, i := x.findTask(name)
	switch own := x.addedTask(name); {
	case list == nil && own != nil: // could not be placed, already reported
	case list == nil:
		x.add(diag.New(diag.NoBaseTask, verb+" of an unknown task", at.NameRange, at.Place, "%s", x.missingTaskDetail(name)))
	case own == (*list)[i]:
		x.add(diag.New(diag.NoBaseTask, verb+" of a task in the same file", at.NameRange, at.Place, "Task %q is in this file, at line %d. Change it there.", name, own.Range.Start.Line))
	case (*list)[i].Locked:
		locked := (*list)[i].lockedAt()
		x.add(diag.New(diag.TaskLocked, "Task is locked", at.Range, at.Place,
			"Task %q is locked at %s line %d: it guards the cluster, and a site playbook may neither change nor drop it.",
			name, locked.Filename, locked.Start.Line))
	default:
		return list, i
	}
	return nil, 0
}
