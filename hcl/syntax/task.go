package syntax

import (
	"cmp"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Reserved returns the arguments that every task has. No task type can have one of
// these names.
func Reserved() []string {
	return []string{"description", "on", "on_each", "on_all", "parallel", "become", "for_each", "keep_going", "when", "timeout", "locked", "before", "after"}
}

func (d *decoder) decodeTask(b *hclsyntax.Block) *Task {
	place := diag.Place{In: blockTitle(b)}
	if len(b.Labels) == 2 {
		place.Task = "task." + b.Labels[1]
	}
	o := d.openBlock(b, place)
	labels, ok := o.requireLabels("TYPE", "NAME")
	if !ok {
		return nil
	}
	t := &Task{
		Type: labels[0], Name: labels[1], File: d.file, Block: b,
		Range: headerRange(b), TypeRange: b.LabelRanges[0], NameRange: b.LabelRanges[1],
		Place: place,
	}
	o.checkName("task", t.Name, t.NameRange)
	d.decodeTaskBody(o, t)
	d.checkAnchor(t)
	return t
}

// decodeTaskBody decodes what task and override blocks have in common.
func (d *decoder) decodeTaskBody(o *block, t *Task) {
	b := o.Block
	t.Description, _ = o.stringArgument("description")
	t.Locked = o.boolArgument("locked")
	t.KeepGoing = o.boolArgument("keep_going")
	d.findOneOf(o, hostArguments[1:]...)
	for _, a := range sortedAttributes(b.Body) {
		e := o.attrs[a.Name]
		switch a.Name {
		case "description", "locked", "keep_going":
		case "before", "after":
			d.decodeAnchor(t, e)
		default:
			if !t.setCommon(e) {
				t.Args = append(t.Args, e)
			}
		}
	}
	d.decodeTaskBlocks(b, t)
}

// setCommon sets the field for an expression that every task takes. It returns false for any other argument.
func (t *Task) setCommon(e *Expr) bool {
	switch e.Name {
	case "on":
		t.On = e
	case "on_each":
		t.OnEach = e
	case "on_all":
		t.OnEach, t.Parallel = e, cmp.Or(t.Parallel, e.withValue(cty.NumberIntVal(allAtOnce)))
	case "parallel":
		t.Parallel = e
	case "become":
		t.Become = e
	case "for_each":
		t.ForEach = e
	case "when":
		t.When = e
	case "timeout":
		t.Timeout = e
	default:
		return false
	}
	return true
}

func (d *decoder) decodeTaskBlocks(b *hclsyntax.Block, t *Task) {
	for _, inner := range b.Body.Blocks {
		switch inner.Type {
		case "precondition":
			t.Pre = append(t.Pre, d.decodeCondition(inner, t.Place))
		case "postcondition":
			t.Post = append(t.Post, d.decodeCondition(inner, t.Place))
		case "retry":
			if t.Retry != nil {
				d.add(diag.New(diag.DuplicateBlock, "Block given twice", headerRange(inner), t.Place, "This task already has a retry block at line %d. Keep one of the two.", t.Retry.TypeRange.Start.Line))
				continue
			}
			t.Retry = d.decodeRetry(inner, t.Place)
		case "rescue", "always":
			d.add(diag.New(diag.UnsupportedBlock, "Unsupported block", inner.TypeRange, t.Place,
				"%s belongs to a phase, not to a task: phase \"NAME\" { task … %s { task … } }.", inner.Type, inner.Type))
		default:
			if inner.Type == "env" || inner.Type == "with" {
				d.add(diag.New(diag.UnsupportedBlock, "Unsupported block", inner.TypeRange, t.Place,
					"%s is an argument, not a block. Write %s = { … }.", inner.Type, inner.Type))
				continue
			}
			d.reportUnsupportedBlock(inner, t.Place, "A task", []string{"precondition", "postcondition", "retry"})
		}
	}
}

func (d *decoder) decodeRetry(b *hclsyntax.Block, place diag.Place) *Retry {
	o := d.openBlock(b, place, "attempts", "interval", "backoff", "max_interval", "until")
	o.allowBlocks()
	o.requireLabels()
	if o.attrs["until"] != nil && len(o.attrs) == 1 { // 7 s in all, which outlasts an election
		for name, v := range map[string]cty.Value{
			"attempts": cty.NumberIntVal(8), "interval": cty.StringVal("100ms"), "backoff": cty.NumberIntVal(2), "max_interval": cty.StringVal("2s"),
		} {
			o.attrs[name] = d.newExpr(&hclsyntax.Attribute{Name: name, NameRange: b.TypeRange, Expr: &hclsyntax.LiteralValueExpr{Val: v, SrcRange: b.TypeRange}}, place)
		}
	}
	return &Retry{
		Attempts: o.requireArgument("attempts"), Interval: o.requireArgument("interval"),
		Backoff: o.attrs["backoff"], MaxInterval: o.attrs["max_interval"], Until: o.attrs["until"],
		TypeRange: b.TypeRange, Place: place,
	}
}
