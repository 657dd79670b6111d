package runs

import (
	"context"
	"path"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// An approved run makes no change that its plan does not have, however often it is resumed. Each
// change is compared with Env.Approved twice: in the plan of a resume, as far as it is known then,
// and immediately before it is made. Tasks of rescue are not compared, since they depend on how far
// the run has come. They are approved together with the playbook, and hooks with the inventory.

// refuseUnapproved returns an error if the change that the task is about to make is not in the
// approved plan. predicted is its results.
func (x *taskRun) refuseUnapproved(predicted cty.Value) error {
	if x.env.Approved == nil || x.aborting || x.inHook() {
		return nil
	}
	e := Entry{Address: x.address, Type: x.t.Type.Name, Host: x.host, Place: x.place, Adapts: x.t.Type.Adapts, Needed: true, Args: x.args, Results: predicted}
	x.mu.Lock()
	defer x.mu.Unlock()
	if why := planner.WhyUnapproved(x.env.Approved, &e, x.state, x.format); why != "" {
		return planner.UnapprovedError(x.env.Identity.ID, why)
	}
	return nil
}

// An approval is for one run. A state folder knows only its own runs, so a run of an approved plan also
// leaves an empty file on its hosts, where other users and machines see it. The file lasts until the host
// is rebooted. A host that does not answer, or on which the login may not write it, is left out: that
// must not keep a cluster from being repaired.

// begunPlans is the folder of these files. Each is named like its run.
const begunPlans = "/run/etcdplay-plans"

// refuseSecondUse returns an error if a host knows that the plan was carried out. The run has the lease.
func (r *runner) refuseSecondUse(ctx context.Context) error {
	has := r.onLeasedHosts(ctx, func(ctx context.Context, h conn.Host) error {
		_, err := h.Stat(ctx, path.Join(begunPlans, r.env.Identity.ID))
		return err
	})
	if len(has) == 0 {
		return nil
	}
	return outcome.Errorf(ErrDrift, "this plan was already applied, by another user or from another machine: run %s is recorded on %s. "+
		"An approval is valid for one run. Resume that run where it was started, or make a new plan", r.env.Identity.ID, prose.List(has))
}

// noteUse lets the hosts know that the plan is carried out.
func (r *runner) noteUse(ctx context.Context) {
	r.onLeasedHosts(ctx, func(ctx context.Context, h conn.Host) error {
		if err := h.Mkdir(ctx, begunPlans, conn.Attr{Mode: 0o755}); err != nil {
			return err
		}
		return h.WriteFile(ctx, path.Join(begunPlans, r.env.Identity.ID), conn.TextFile("", conn.Attr{Mode: 0o644}))
	})
}

// onLeasedHosts is lease.OnHosts with a connection to each host.
func (r *runner) onLeasedHosts(ctx context.Context, do func(context.Context, conn.Host) error) []string {
	if r.env.Host == nil {
		return nil
	}
	return lease.OnHosts(ctx, r.env.Lease, func(ctx context.Context, spec engine.HostSpec) error {
		h, err := r.env.Host(ctx, spec)
		if err != nil {
			return err
		}
		return do(ctx, h)
	})
}
