package planner

import (
	"cmp"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Whether a part of a plan runs may be known only during the run. Within it, tasks follow each
// other as in any other part. After it, the planner has two models, with its changes and without
// them, and what differs between the two is not known.

// beginDoubt begins a part that perhaps runs. The function that it returns ends the part.
func (m *planner) beginDoubt() (end func()) {
	without := cmp.Or(m.without, m.world).Clone()
	return func() { m.without = without }
}

// advance applies a change to the model.
func (m *planner) advance(change func(*world.World)) {
	change(m.world)
	if m.without != nil {
		change(m.without)
	}
}

// budget returns the budget of the cluster after the planned changes, and whether it is certain.
func (m *planner) budget() (b world.Budget, certain bool) {
	b = m.world.Cluster.Budget()
	return b, !m.world.Cluster.Uncertain && (m.without == nil || m.without.Cluster.Budget() == b)
}

// askModel answers a read from the model; false if it cannot.
func (m *planner) askModel(t *engine.Task, host string, args cty.Value) (cty.Value, bool) {
	if m.world.Cluster.Uncertain || m.world.Cluster.Vague {
		return cty.NilVal, false
	}
	v, ok := t.Type.Model(host, args, m.world)
	if !ok || m.without == nil {
		return v, ok
	}
	other, ok := t.Type.Model(host, args, m.without)
	if !ok {
		return cty.NilVal, false
	}
	attrs, unknown := map[string]cty.Value{}, evaluate.PlannedResults(t)
	for name := range v.Type().AttributeTypes() {
		if attrs[name] = v.GetAttr(name); !attrs[name].RawEquals(other.GetAttr(name)) {
			attrs[name] = unknown.GetAttr(name)
		}
	}
	return cty.ObjectVal(attrs), true
}
