package hooks

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// Change is one round of a task. It holds the pairs of the members that it interrupts open, until Release is called.
type Change struct {
	runner  *Runner
	address string
	holds   []string // hosts
}

func (r *Runner) NewChange(address string) *Change { return &Change{runner: r, address: address} }

// IsReady reports whether all before tasks have run for a change that interrupts the member on a host, or with "" none.
func (c *Change) IsReady(host string) bool {
	return c.runner.begun.Load() && (host == "" || slices.Contains(c.holds, host))
}

// Begin runs the before tasks that IsReady asks for.
func (c *Change) Begin(ctx context.Context, host string) error {
	r := c.runner
	r.mu.Lock()
	defer r.mu.Unlock()
	if host != "" {
		c.holds = append(c.holds, host)
		r.held[host]++
		// Otherwise a rolling change would drain one member after the other, and enable none.
		if err := r.endServed(ctx, r.mayEnd); err != nil {
			return err
		}
	}
	for _, h := range evaluate.OrderHooks(r.process.Program) {
		of, applies := evaluate.HostFor(h, host)
		if !applies {
			continue
		}
		if err := r.beginPair(ctx, h, of, c.address); err != nil {
			return err
		}
	}
	r.begun.Store(true)
	return nil
}

// Release lets the pairs end that the change has held open.
func (c *Change) Release() {
	if len(c.holds) == 0 {
		return
	}
	c.runner.mu.Lock()
	defer c.runner.mu.Unlock()
	for _, host := range c.holds {
		c.runner.held[host]--
	}
}

// EndServing ends the pairs whose members serve after a task. A failure is not the task's, whose rescue would undo a
// good change. The after tasks are tried again before the next member is interrupted, and at the end.
func (r *Runner) EndServing(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.endServed(ctx, func(l history.HookLine) bool {
		return !r.hasFailedToEnd(l) && r.mayEnd(l) && r.run.LeftAs(l.Host) != KeptStopped
	})
}

func (r *Runner) hasFailedToEnd(l history.HookLine) bool {
	return l.State == history.PairEnding && r.progressOf(l).err != nil
}

// mayEnd reports whether no task is still going to interrupt the pair's member: one that runs, or one that an earlier
// process has begun.
func (r *Runner) mayEnd(l history.HookLine) bool {
	isLeftOpen := readState(r, func(s *history.State) bool {
		return slices.ContainsFunc(s.ListLeftOpen(), func(address string) bool {
			begun := s.Open[address]
			return begun.Verdict.Interrupts == l.Host || (begun.Verdict.Stops && begun.Host == l.Host)
		})
	})
	return !isLeftOpen && r.held[l.Host] == 0
}
