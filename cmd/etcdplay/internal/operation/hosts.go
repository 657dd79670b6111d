package operation

import (
	"cmp"
	"context"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks"
)

// Env connects the engine to hosts and cluster. It has nobody to ask.
func (b *Binding) Env() runs.Env {
	return runs.Env{
		Identity: b.Identity,
		Operator: b.site.User(),
		StateDir: b.state,
		Version:  site.Version(),
		Scenario: b.site.Scenario() != "",
		Lease:    b.Hosts.Lease,
		Host:     b.Hosts.Host,
		Prepare:  b.Hosts.Prepare,
		Dial:     b.Hosts.Dial,
		Survey:   tasks.Survey,
		Data:     tasks.DataOf,

		AwaitDependents: tasks.AwaitDependents,
		GuardNeighbours: tasks.NeighbourGuard(func() bool { return findJob(b.Program) == jobs.NoJob }),
		Contacts:        b.Hosts.Contacts,
		Kept:            &b.Hosts.Kept,
		Emit:            func(runs.Event) {},
		Now:             time.Now,

		SimpleTokens: tasks.HasSimpleTokens,
		MaskedBy:     findMasker,
		Prober:       tasks.StartProber(),
		Types:        b.site.Types(),
	}
}

// MakePlan plans the playbook, with what the inventory does not state taken from the hosts.
// Nothing is read twice for it, unless a new host has a DNS name. progress may be nil, see runs.Env.Looking.
func (b *Binding) MakePlan(ctx context.Context, progress func(runs.Event)) (*runs.Plan, error) {
	return b.watchPlan(ctx, func(ctx context.Context) (*runs.Plan, error) {
		if err := b.ReadHosts(ctx); err != nil {
			return nil, err
		}
		if err := cmp.Or(b.refuseSharedMachine(), b.refuseManaged()); err != nil {
			return nil, err
		}
		env := b.Env()
		env.Host, env.Looking = b.Hosts.HostForPlan, progress
		if c := b.Program.Cluster.Name; !b.Bound.NeedsHosts(c) {
			env.Prepare = readAhead(env.Prepare, site.FindInstallation(b.Hosts, b.Bound.StatedUnit(c)))
		}
		for {
			plan, err := runs.MakePlan(ctx, b.Program, env)
			if err != nil {
				return plan, err
			}
			if isOutdated, err := b.resolveFor(ctx, plan); err != nil {
				return nil, err
			} else if !isOutdated {
				return plan, nil
			}
		}
	})
}

// watchPlan calls plan, and ends it at the first host key that is refused. A backup goes on without that host.
func (b *Binding) watchPlan(ctx context.Context, plan func(context.Context) (*runs.Plan, error)) (*runs.Plan, error) {
	ctx = b.limit(ctx)
	p, err := plan(ctx)
	if refused := b.Hosts.KeyRefused(); refused != nil {
		return nil, refused
	}
	if ctx.Err() != nil {
		return nil, runs.ErrInterrupted
	}
	if err != nil {
		return p, err
	}
	if err := b.reportAvoided(p); err != nil {
		return nil, err
	}
	return p, nil
}

// limit returns a context that also ends with the binding. It lasts beyond a plan, whose connections
// may still be in the making when the run needs them.
func (b *Binding) limit(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(b.ended, cancel)
	if b.ended.Err() != nil { // AfterFunc would cancel it only a moment later
		cancel()
	}
	return ctx
}

// readAhead has what a plan will ask a host about its etcd read while the cluster is surveyed. Errors are
// left to the plan.
func readAhead(prepare func(context.Context, engine.HostSpec, bool), find site.Finder) func(context.Context, engine.HostSpec, bool) {
	return func(ctx context.Context, spec engine.HostSpec, units bool) {
		prepare(ctx, spec, units)
		if units && spec.Connection.Kind == "ssh" {
			go func() { _, _ = find(ctx, spec) }()
		}
	}
}

// ReadHosts takes what the inventory does not state about the members from their hosts. It
// contacts no host if the inventory states everything.
func (b *Binding) ReadHosts(ctx context.Context) error {
	c := b.Program.Cluster
	if !b.Bound.NeedsHosts(c.Name) {
		return nil
	}
	found := site.ReadMembers(ctx, b.Hosts, b.Bound, c)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := b.complete(found); err != nil || !runs.ChangesCluster(b.Program) {
		return err
	}
	// The plan would find these too, but may fetch a backup on its way.
	_, err := b.resolveNames(ctx, func(h engine.HostSpec) bool {
		_, isRead := found[h.Name]
		return isRead
	})
	return err
}

// completeAsRecorded gives a past run what it has read from the hosts.
func (b *Binding) completeAsRecorded(past runs.Invocation) error {
	b.Invocation.Installations, b.Invocation.ListenURLs = past.Installations, past.ListenURLs
	if b.hasBegun && past.ListenURLs == nil {
		b.Invocation.ListenURLs = b.deriveEarlierListenURLs()
	}
	if len(past.Installations)+len(b.Invocation.ListenURLs) == 0 {
		return nil
	}
	return b.complete(past.Installations)
}

// complete binds the playbook again, with what was read from the hosts.
func (b *Binding) complete(found map[string]engine.Installation) error {
	inv := b.Bound.Complete(b.Program.Cluster.Name, found).WithListenURLs(b.Invocation.ListenURLs)
	full, ds := b.playbook.Bind(inv, b.values, b.Identity)
	if err := exit.CheckFindings(ds, b.Sources); err != nil {
		return err
	}
	adoptAccess(full)
	b.keepPlainBackups(&full.Cluster)
	if b.isFollowed {
		full.Cluster.ID, full.Cluster.Endpoints = b.Program.Cluster.ID, b.Program.Cluster.Endpoints
	}
	b.Program, b.Invocation.Installations = full, found
	b.Hosts.SetCluster(full.Cluster, full.Hosts)
	return b.addHooks(inv)
}
