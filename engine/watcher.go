package engine

import (
	"context"

	"github.com/zclconf/go-cty/cty"
)

// Watcher looks at the work that one task waits for, such as the transfer of a database. A run calls it every few
// seconds beside that task, one call at a time, and not at all for a task that ends at once. It changes nothing.
//
// A default timeout begins again whenever the work has advanced. So a Watcher must not report an advance for ever:
// work that keeps beginning again, or whose remainder grows, does not advance.
type Watcher func(ctx context.Context, l Look) Headway

// Headway is what one call of a Watcher has found. It is zero if no work is seen.
type Headway struct {
	Advanced    bool   // less work is left than at any earlier call
	Text        string // one line for the operator, and the cause if the task times out
	Remedy      string // sentences on what to do if the task times out in this state
	Done, Total int64  // the bytes that Text describes, if any
}

// NewWatcher returns the Watcher for a task with these arguments; nil if it has none. They need not be known.
func (t *Type) NewWatcher(args cty.Value) Watcher {
	if t.impl == nil || args == cty.NilVal {
		return nil
	}
	plain, _ := args.UnmarkDeep()
	return t.impl.watcher(plain)
}

func (d defined[A, S, R]) watcher(args cty.Value) Watcher {
	if d.spec.Watch == nil {
		return nil
	}
	a, _ := d.in(args)
	return d.spec.Watch(a)
}

func (standIn) watcher(cty.Value) Watcher { return nil }

func (t detoured) watcher(args cty.Value) Watcher {
	if t.taskImpl.watcher(args) == nil {
		return nil
	}
	var watch Watcher
	return func(ctx context.Context, l Look) (seen Headway) {
		_ = t.detour(ctx, Access{Look: l, Args: args}, func(a Access) error { // the task itself reports a refusal
			if watch == nil {
				watch = t.taskImpl.watcher(a.Args)
			}
			seen = watch(ctx, a.Look)
			return nil
		})
		return seen
	}
}
