package syntax

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Hook is a hook block of an inventory. It is read as a playbook with the phases before and after.
type Hook struct {
	*Playbook
	Kind  engine.HookKind
	Block *hclsyntax.Block
	// Given are those of its variables that a run sets.
	Given []*Variable
}

// givenVariables are the variables that a hook has without declaring them.
var givenVariables = map[engine.HookKind]string{
	engine.MemberHook: "variable \"playbook\" { type = string }\nvariable \"member\" { type = host }\n",
	engine.RunHook:    "variable \"playbook\" { type = string }\nvariable \"status\" { type = string }\n",
}

// DecodeHook reads a hook block in the file f. The hook has the locals of the files in locals, of which
// some may be nil. It is nil if the labels are wrong.
func DecodeHook(f *File, b *hclsyntax.Block, locals ...*File) (*Hook, engine.Diagnostics) {
	d, place := &decoder{file: f}, diag.Place{In: blockTitle(b)}
	if len(b.Labels) != 2 || givenVariables[engine.HookKind(b.Labels[0])] == "" {
		return nil, engine.Diagnostics{diag.New(diag.BlockLabels, "Wrong labels", headerRange(b), place,
			`Write hook "member" "NAME" for tasks around each stop of a member, or hook "run" "NAME" for tasks around all changes of a run.`)}
	}
	o := d.openBlock(b, place)
	o.checkName("hook", b.Labels[1], b.LabelRanges[1])
	o.allowBlocks("variable", "before", "after")
	for _, a := range sortedAttributes(b.Body) {
		d.add(diag.New(diag.UnsupportedArgument, "Unsupported argument", a.NameRange, place, "A hook has no arguments. Write tasks in before { … } and after { … }."))
	}
	p := &Playbook{File: f, Header: Header{Name: b.Labels[1], Language: Language, Range: headerRange(b)}}
	h := &Hook{Playbook: p, Kind: engine.HookKind(b.Labels[0]), Block: b}
	for _, name := range []string{"before", "after"} {
		p.Phases = append(p.Phases, d.decodeHookPhase(b, name, place))
	}
	if len(d.found)+len(p.Phases[0].Tasks)+len(p.Phases[1].Tasks) == 0 {
		d.add(diag.New(diag.EmptyPhase, "Empty hook", headerRange(b), place, "This hook has no tasks. Write them in before { … } and after { … }."))
	}
	for _, inner := range b.Body.Blocks {
		if inner.Type == "variable" {
			d.decodeVariable(inner, p)
		}
	}
	d.checkDuplicateNames(p)

	given, _ := Parse("hook", []byte(givenVariables[h.Kind])) // the text is valid
	h.Given = decodeDeclarations(given).Variables
	for _, v := range p.Variables {
		if slices.ContainsFunc(h.Given, func(g *Variable) bool { return g.Name == v.Name }) {
			d.add(diag.New(diag.DuplicateName, "Duplicate variable name", v.NameRange, v.Place, "This hook already has a built-in var.%s. Remove the block.", v.Name))
		}
	}
	p.Variables = append(p.Variables, h.Given...)
	for _, file := range locals {
		if file != nil {
			p.Locals = append(p.Locals, decodeDeclarations(file).Locals...)
		}
	}
	return h, d.found
}

// decodeHookPhase reads the block before or after of a hook, which may be missing.
func (d *decoder) decodeHookPhase(hook *hclsyntax.Block, name string, place diag.Place) *Phase {
	ph := &Phase{Name: name, Range: headerRange(hook), Place: place}
	for _, b := range hook.Body.Blocks {
		if b.Type != name {
			continue
		}
		if ph.Block != nil {
			d.add(diag.New(diag.DuplicateBlock, "Block given twice", headerRange(b), place, "This hook already has a block %q at line %d. Put all its tasks in one block.", name, ph.Block.TypeRange.Start.Line))
		}
		ph.Block, ph.Tasks = b, append(ph.Tasks, d.decodeTasks(b, place)...)
	}
	return ph
}

// decodeDeclarations returns the variables and locals of a file whose mistakes are reported elsewhere.
func decodeDeclarations(f *File) *Playbook {
	d, p := &decoder{file: f}, &Playbook{}
	for _, b := range f.Body.Blocks {
		switch b.Type {
		case "variable":
			d.decodeVariable(b, p)
		case "locals":
			d.decodeLocals(b, p)
		}
	}
	return p
}
