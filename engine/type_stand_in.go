package engine

import (
	"context"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/world"
)

// Reach is what a task does that a sandbox cannot contain.
type Reach struct {
	Does  string   // such as "runs a command"; "" if it does nothing of that kind
	Paths []string // what it writes, if it runs on the machine that etcdplay runs on
	Asked bool     // the author has asked that it runs in a rehearsal all the same
	// Replaceable says that the task reaches out only by commands on its host, and by requests to its
	// arguments of the kind url. A scenario then runs it, and answers these itself.
	Replaceable bool
	// Replaced says that this is arranged. Only WithDetour sets it.
	Replaced bool
}

// ReachOf is the reach with these arguments, which need not be known.
func (t *Type) ReachOf(args cty.Value) Reach {
	if t.impl == nil {
		return Reach{}
	}
	return t.impl.reach(args)
}

// StandIn returns a copy of the type that reads nothing and changes nothing. Its results are empty,
// or those that the arguments alone give. What Around or WithDetour has added stays.
func (t *Type) StandIn() *Type {
	c := *t
	c.Surveyed, c.Volatile = false, false
	switch outer := t.impl.(type) {
	case applyAround:
		c.impl = applyAround{standIn{outer.taskImpl, t.Opaque}, outer.around}
	case detoured:
		c.impl = detoured{standIn{outer.taskImpl, t.Opaque}, outer.detour}
	default:
		c.impl = standIn{t.impl, t.Opaque}
	}
	return &c
}

type standIn struct {
	taskImpl
	opaque bool
}

func (standIn) observe(context.Context, Look, cty.Value) (State, error) { return State{}, nil }

func (standIn) mayLose() bool { return false }

func (standIn) recalls() bool { return false }

func (standIn) footprint(context.Context, Look, cty.Value, State) Footprint { return Footprint{} }

func (standIn) stages() bool { return false }

func (standIn) waits() bool { return false }

func (t standIn) report(args cty.Value, _ State) cty.Value { return t.unobserved(args) }

func (t standIn) plan(p Planning, args cty.Value, _ State) (Planned, cty.Value) {
	planned, results := t.taskImpl.plan(p, args, State{})
	planned.Needed = true
	unknown := map[string]cty.Value{}
	for name, ty := range results.Type().AttributeTypes() {
		unknown[name] = cty.UnknownVal(ty)
	}
	return planned, cty.ObjectVal(unknown)
}

func (standIn) prepares() bool { return false }

func (standIn) precheck(context.Context, Look, cty.Value, *world.World) error { return nil }

func (standIn) guard(string, cty.Value, State, *world.World) world.Verdict { return world.Verdict{} }

func (standIn) guarded() bool { return false }

func (t standIn) apply(_ context.Context, _ Hands, args cty.Value, _ State) (cty.Value, error) {
	return t.unobserved(args), nil
}

// settle is that of the type for a command, so that a resumed run asks what the real one would ask.
func (t standIn) settle(ctx context.Context, l Look, args cty.Value, s State) (Settlement, cty.Value, error) {
	if t.opaque {
		return t.taskImpl.settle(ctx, l, args, s)
	}
	return NotDone, cty.NilVal, nil
}

func (standIn) gone(context.Context, Look, cty.Value) (string, error) { return "", nil }

func (standIn) verify(context.Context, Look, cty.Value, cty.Value) error { return nil }

func (standIn) advance(string, string, cty.Value, cty.Value, *world.World) {}

func (standIn) model(string, cty.Value, *world.World) (cty.Value, bool) { return cty.NilVal, false }
