package syntax

import (
	"cmp"
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// hostArguments say where a task runs. A phase can have one for its tasks.
var hostArguments = []string{"on", "on_each", "on_all"}

// allAtOnce is the value of parallel that on_all stands for.
const allAtOnce = 100

// findOneOf returns the argument that has one of the names; nil if there is none. It reports further ones.
func (d *decoder) findOneOf(o *block, names ...string) (first *Expr) {
	for _, name := range names {
		e := o.attrs[name]
		if e != nil && first != nil {
			d.add(diag.New(diag.TwoTargets, "Both "+first.Name+" and "+name, e.NameRange, e.Place, "Both name the hosts. Remove one of the two."))
		}
		first = cmp.Or(first, e)
	}
	return first
}

// offerHosts notes the hosts of a phase in those of its tasks that name none. A task that a site playbook inserts
// does not get them, since its author does not see the phase.
func (p *Phase) offerHosts() {
	for _, t := range p.All() {
		if t.On == nil && t.OnEach == nil {
			t.phaseHosts = p.Hosts
		}
	}
}

// TakePhaseHosts gives a task the hosts of its phase, as if they were written in its block. Overrides still count.
func (t *Task) TakePhaseHosts() {
	if on, each := t.On, t.OnEach; t.phaseHosts != nil {
		t.setCommon(t.phaseHosts)
		t.On, t.OnEach = cmp.Or(on, t.On), cmp.Or(each, t.OnEach)
	}
}

// findOverridden returns the name under which an override's argument is written into the task, and the argument
// that it replaces there, or nil. Other hosts in on_each leave a task as parallel as it was.
func (t *Task) findOverridden(name string) (string, *hclsyntax.Attribute) {
	has := t.Block.Body.Attributes
	if !slices.Contains(hostArguments[1:], name) {
		return name, has[name]
	}
	if name = "on_each"; t.Parallel != nil && t.Parallel.Name == "on_all" {
		name = "on_all"
	}
	return name, cmp.Or(has["on_each"], has["on_all"])
}

// withValue returns a constant at the place of e.
func (e Expr) withValue(v cty.Value) *Expr {
	e.Expression = &hclsyntax.LiteralValueExpr{Val: v, SrcRange: e.NameRange}
	return &e
}
