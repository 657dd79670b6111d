package runs

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// A run begins with the reads that its plan has just made. Their hosts are asked the same questions again,
// all at once and while the cluster is surveyed. Each task then finds its answers, unless they are older
// than foreseenLasts or a task before it had to wait for something.

// firstLookLimit is how long a host may take to be ready for that. Else the task asks it by itself.
const firstLookLimit = 3 * time.Second

// firstLooks has the looks that were begun before their tasks.
type firstLooks struct {
	byAddress sync.Map // *lookAt; nil once the task has begun
}

// beginFirstLooks begins the looks at members' hosts for the reads at the top of the plan. They end with ctx.
func (r *runner) beginFirstLooks(ctx context.Context) {
	if r.env.Kept == nil || r.env.Host == nil {
		return
	}
	first := leadingReads(r.program, newScope(r.env.Identity))
	if waits := slices.IndexFunc(first, func(t *engine.Task) bool { return t.Retry != nil || t.Args.Expr("wait_for") != nil }); waits >= 0 {
		first = first[:waits]
	}
	for address, e := range r.planned {
		name, _, _ := strings.Cut(address, "[")
		isFirst := slices.ContainsFunc(first, func(t *engine.Task) bool { return "task."+t.Name == name && t.Become == nil })
		if !isFirst || e.Skipped || e.Perhaps || !slices.Contains(r.program.Cluster.Members, e.Host) {
			continue
		}
		if spec, found := findHost(r.program, e.Host); found {
			go r.beginLook(ctx, spec, address)
		}
	}
}

// beginLook asks a host for all that the plan's look for a task has needed. Errors are left to the task.
func (r *runner) beginLook(ctx context.Context, spec engine.HostSpec, address string) {
	connecting, cancel := context.WithTimeout(ctx, firstLookLimit)
	defer cancel()
	host, err := r.env.Host(connecting, spec)
	if err != nil {
		return
	}
	l := newLookAt(r.env, readOnly{host}, address, false)
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, isLate := r.first.byAddress.LoadOrStore(address, l); !isLate {
		l.callAhead(ctx)
		l.fetchAhead(ctx)
	}
}

// take returns the look that was begun for a task on this host, once; nil if there is none.
func (f *firstLooks) take(address, host string) *lookAt {
	found, _ := f.byAddress.Swap(address, nil)
	if l, ok := found.(*lookAt); ok && l.Name() == host {
		return l
	}
	return nil
}
