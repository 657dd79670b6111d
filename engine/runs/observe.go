package runs

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
)

// A run begins with the reads that its plan has just made. Their hosts are asked the same questions again,
// all at once and while the cluster is surveyed. Each task then finds its answers, unless they are older
// than maxage.Prefetched or a task before it had to wait for something.

// prefetchLimit is how long a host may take to be ready for that. Else the task asks it by itself.
const prefetchLimit = 3 * time.Second

// prefetchFirstReads begins to observe members' hosts for the reads at the top of the plan. They end with ctx.
func (r *runner) prefetchFirstReads(ctx context.Context) {
	if r.env.Kept == nil || r.env.Host == nil {
		return
	}
	first := evaluate.LeadingReads(r.program, evaluate.NewScope(r.env.Identity))
	for address, e := range r.planned {
		name, _, _ := strings.Cut(address, "[")
		isFirst := slices.ContainsFunc(first, func(t *engine.Task) bool { return "task."+t.Name == name && t.Become == nil })
		if !isFirst || e.Skipped || e.Perhaps || !slices.Contains(r.program.Cluster.Members, e.Host) {
			continue
		}
		if spec, found := evaluate.FindHost(r.program, e.Host); found {
			go r.prefetchFor(ctx, spec, address)
		}
	}
}

// prefetchFor asks a host for all that the plan of a task has needed. Errors are left to the task.
func (r *runner) prefetchFor(ctx context.Context, spec engine.HostSpec, address string) {
	connecting, cancel := context.WithTimeout(ctx, prefetchLimit)
	defer cancel()
	host, err := r.env.Host(connecting, spec)
	if err != nil {
		return
	}
	o := observe.Begin(r.env.Kept, observe.ReadOnly{Reader: host}, address, observe.ForRun)
	if _, isLate := r.first.LoadOrStore(address, o); !isLate {
		o.Prefetch(ctx)
	}
}

// observe reads the present state for the task.
func (x *taskRun) observe(ctx context.Context, look engine.Look) (engine.State, error) {
	if look.Host != nil {
		begun, _ := x.first.Swap(x.address, nil)
		o, ok := begun.(*observe.Observation)
		if !ok || o.Name() != x.host {
			o = observe.Begin(x.env.Kept, look.Host, x.address, observe.ForRun)
		}
		defer o.End()
		look.Host = o
	}
	defer observe.BeginOnHosts(&look, x.t.Type.Name, observe.ForRun)()
	return x.t.Type.Observe(ctx, look, x.plain)
}

// verify checks the results of the task on the live system.
func (x *taskRun) verify(ctx context.Context, look engine.Look, results cty.Value) error {
	if look.Host != nil {
		o := observe.Begin(x.env.Kept, look.Host, x.address, observe.ForVerify)
		defer o.End()
		look.Host = o
	}
	return x.t.Type.Verify(ctx, look, x.plain, results)
}
