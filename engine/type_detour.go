package engine

import (
	"context"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Access is all that one call of a type's function gets of the world.
type Access struct {
	Look
	Hands conn.Host // only for Apply, and nil for a task without a host
	Args  cty.Value // in a plan, some may not be known

	Observes, Applies, Verifies bool // which function is called; none for the others
}

// Detour is called in the place of each function of a type that gets a Look. It calls next, perhaps with
// another host or other arguments, or returns an error. Only for Verify may it do neither.
type Detour func(ctx context.Context, a Access, next func(Access) error) error

// WithDetour returns a copy of the type whose functions are called through f. f has to keep a task
// whose reach is Replaceable within the sandbox. A type whose Role is not Plain is returned as it is.
func (t *Type) WithDetour(f Detour) *Type {
	if t.impl == nil {
		return t
	}
	c := *t
	c.impl = detoured{t.impl, f}
	return &c
}

type detoured struct {
	taskImpl
	detour Detour
}

func (t detoured) reach(args cty.Value) Reach {
	r := t.taskImpl.reach(args)
	r.Replaced = r.Replaceable
	return r
}

func (t detoured) observe(ctx context.Context, l Look, args cty.Value) (s State, err error) {
	err = t.detour(ctx, Access{Look: l, Args: args, Observes: true}, func(a Access) (err error) {
		s, err = t.taskImpl.observe(ctx, a.Look, a.Args)
		return err
	})
	return s, err
}

// prepares is false, because the work would not take the detour.
func (detoured) prepares() bool { return false }

func (t detoured) precheck(ctx context.Context, l Look, args cty.Value, w *world.World) error {
	return t.detour(ctx, Access{Look: l, Args: args}, func(a Access) error { return t.taskImpl.precheck(ctx, a.Look, a.Args, w) })
}

func (t detoured) footprint(ctx context.Context, l Look, args cty.Value, s State) (f Footprint) {
	_ = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) error { // Apply will report the same error
		f = t.taskImpl.footprint(ctx, a.Look, a.Args, s)
		return nil
	})
	return f
}

func (t detoured) staged(ctx context.Context, l Look, args cty.Value, s State) (copies []StagedCopy, err error) {
	err = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) (err error) {
		copies, err = t.taskImpl.staged(ctx, a.Look, a.Args, s)
		return err
	})
	return copies, err
}

func (t detoured) loses(ctx context.Context, l Look, args cty.Value, w *world.World) (loss Loss) {
	err := t.detour(ctx, Access{Look: l, Args: args}, func(a Access) error {
		loss = t.taskImpl.loses(ctx, a.Look, a.Args, w)
		return nil
	})
	if err != nil {
		return Loss{What: "data", Detail: "What the task would lose is not known: " + err.Error() + "."}
	}
	return loss
}

func (t detoured) recall(ctx context.Context, l Look, args, recorded cty.Value) (results cty.Value, err error) {
	err = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) (err error) {
		results, err = t.taskImpl.recall(ctx, a.Look, a.Args, recorded)
		return err
	})
	return results, err
}

func (t detoured) apply(ctx context.Context, h Hands, args cty.Value, s State) (results cty.Value, err error) {
	err = t.detour(ctx, Access{Look: h.Look, Hands: h.Host, Args: args, Applies: true}, func(a Access) (err error) {
		h.Look, h.Host = a.Look, a.Hands
		results, err = t.taskImpl.apply(ctx, h, a.Args, s)
		return err
	})
	return results, err
}

func (t detoured) settle(ctx context.Context, l Look, args cty.Value, s State) (found Settlement, results cty.Value, err error) {
	err = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) (err error) {
		found, results, err = t.taskImpl.settle(ctx, a.Look, a.Args, s)
		return err
	})
	return found, results, err
}

func (t detoured) gone(ctx context.Context, l Look, args cty.Value) (how string, err error) {
	err = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) (err error) {
		how, err = t.taskImpl.gone(ctx, a.Look, a.Args)
		return err
	})
	return how, err
}

func (t detoured) verify(ctx context.Context, l Look, args, results cty.Value) error {
	return t.detour(ctx, Access{Look: l, Args: args, Verifies: true}, func(a Access) error {
		return t.taskImpl.verify(ctx, a.Look, a.Args, results)
	})
}
