package engine

import (
	"context"
	"encoding/json"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/world"
)

// The functions of a type's Spec behind cty values. Arguments are objects of
// ArgType; marks on them matter only to Plan. They must be wholly known except for
// EffectOf, Check, Plan, Precheck, Advance and Model. None may be called on a type whose
// Role is not Plain.

// ArgType is the object type of the arguments.
func (t *Type) ArgType() cty.Type {
	attrs := map[string]cty.Type{}
	for _, a := range t.Args {
		attrs[a.Name] = a.Type
	}
	return cty.Object(attrs)
}

// EffectOf is the effect with these arguments.
func (t *Type) EffectOf(args cty.Value) Effect {
	if t.impl == nil {
		return t.Effect
	}
	return t.impl.effect(args)
}

// Check finds what is wrong with the arguments beyond their schema: nil, or an
// *ArgError. Arguments that are not wholly known are not checked.
func (t *Type) Check(args cty.Value) error {
	if t.impl == nil {
		return nil
	}
	return t.impl.check(args)
}

// Observe reads the present state.
func (t *Type) Observe(ctx context.Context, l Look, args cty.Value) (State, error) {
	return t.impl.observe(ctx, l, args)
}

// Report yields the results of a read type.
func (t *Type) Report(args cty.Value, s State) cty.Value { return t.impl.report(args, s) }

// SensitiveOf names the results that these arguments make sensitive, besides those that always are. The arguments
// need not be known.
func (t *Type) SensitiveOf(args cty.Value) []string {
	if t.impl == nil {
		return nil
	}
	return t.impl.sensitive(args)
}

// Recalls reports whether Recall may be called.
func (t *Type) Recalls() bool { return t.impl != nil && t.impl.recalls() }

// Recall returns the results of a finished read, with those that the run journal does not keep.
func (t *Type) Recall(ctx context.Context, l Look, args, recorded cty.Value) (cty.Value, error) {
	return t.impl.recall(ctx, l, args, recorded)
}

// Plan says what would be done, and the results it predicts. Unknown, Sensitive and
// Observed of p are filled in here.
func (t *Type) Plan(p Planning, args cty.Value, s State) (Planned, cty.Value) {
	return t.impl.plan(p, args, s)
}

// Waits reports whether a task with these arguments, which need not be known, waits for certain results.
func (t *Type) Waits(args cty.Value) bool {
	return t.impl != nil && t.impl.waits() && !args.GetAttr("wait_for").IsNull()
}

// Await says why the results of a task that Waits are not yet the wanted ones; nil if they are.
func (t *Type) Await(args, results cty.Value) error { return t.impl.await(args, results) }

// Prepares reports whether the type has a Prepare.
func (t *Type) Prepares() bool { return t.impl != nil && t.impl.prepares() }

// Prepare does slow work of Observe ahead. The arguments may be unknown.
func (t *Type) Prepare(ctx context.Context, l Look, args cty.Value) { t.impl.prepare(ctx, l, args) }

// Prechecks reports whether the type has a Precheck.
func (t *Type) Prechecks() bool { return t.impl.prechecks() }

// Precheck asks the live cluster for what the task will need; nil if nothing is known to be missing.
func (t *Type) Precheck(ctx context.Context, l Look, args cty.Value, w *world.World) error {
	return t.impl.precheck(ctx, l, args, w)
}

// Guard says whether the change is safe.
func (t *Type) Guard(host string, args cty.Value, s State, w *world.World) world.Verdict {
	return t.impl.guard(host, args, s, w)
}

// Apply makes the change and yields its results.
func (t *Type) Apply(ctx context.Context, h Hands, args cty.Value, s State) (cty.Value, error) {
	return t.impl.apply(ctx, h, args, s)
}

// Settles reports whether the type has a Settle.
func (t *Type) Settles() bool { return t.impl != nil && t.impl.settles() }

func (t *Type) Guarded() bool { return t.impl.guarded() }

// Settle finds out whether an Apply whose outcome is unknown took effect. The results
// are cty.NilVal unless it is Done. An error means that this could not be seen.
func (t *Type) Settle(ctx context.Context, l Look, args cty.Value, s State) (Settlement, cty.Value, error) {
	return t.impl.settle(ctx, l, args, s)
}

// Remains reports whether a change that cannot be made twice is still in place, and returns its results. See Spec.
func (t *Type) Remains(args cty.Value, before, now State, wasRescued bool) (cty.Value, bool) {
	return t.impl.remains(args, before, now, wasRescued)
}

// IsCommand reports whether the type has an AnswerOf.
func (t *Type) IsCommand() bool { return t.impl != nil && t.impl.isCommand() }

// ResultsWithoutAnswer returns the results of a command whose answer is lost. Those that AnswerOf names are unknown.
func (t *Type) ResultsWithoutAnswer(args cty.Value) cty.Value { return t.impl.withoutAnswer(args) }

// Lasting reports whether the type's effect is a state that can be lost, and that Gone
// can check.
func (t *Type) Lasting() bool { return t.impl != nil && t.impl.lasting() }

// Gone says how the effect of a finished task was lost; "" if it is still there. The
// type has to be Lasting.
func (t *Type) Gone(ctx context.Context, l Look, args cty.Value) (string, error) {
	return t.impl.gone(ctx, l, args)
}

// Verify checks the results on the live system.
func (t *Type) Verify(ctx context.Context, l Look, args, results cty.Value) error {
	return t.impl.verify(ctx, l, args, results)
}

// Advance applies the task's effect to the model.
func (t *Type) Advance(host, address string, args, results cty.Value, w *world.World) {
	t.impl.advance(host, address, args, results, w)
}

// Model answers a read from the model; false if it cannot.
func (t *Type) Model(host string, args cty.Value, w *world.World) (cty.Value, bool) {
	return t.impl.model(host, args, w)
}

// State reads back what State.MarshalJSON wrote.
func (t *Type) State(raw json.RawMessage) (State, error) { return t.impl.state(raw) }
