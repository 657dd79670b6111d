package runs

import (
	"context"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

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
	return errorf(ErrDrift, "this plan was carried out already, by another user or from another machine: run %s is known on %s. "+
		"An approval is for one run. Resume that run where it was begun, or make a new plan", r.env.Identity.ID, joinNames(has))
}

// noteUse lets the hosts know that the plan is carried out.
func (r *runner) noteUse(ctx context.Context) {
	const sumOfNothing = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	r.onLeasedHosts(ctx, func(ctx context.Context, h conn.Host) error {
		if err := h.Mkdir(ctx, begunPlans, conn.Attr{Mode: 0o755}); err != nil {
			return err
		}
		return h.WriteFile(ctx, path.Join(begunPlans, r.env.Identity.ID), conn.File{Content: strings.NewReader(""), SHA256: sumOfNothing, Attr: conn.Attr{Mode: 0o644}})
	})
}

// onLeasedHosts calls do for all hosts that have answered when the lease was acquired, and returns the
// names of those on which it has succeeded.
func (r *runner) onLeasedHosts(ctx context.Context, do func(context.Context, conn.Host) error) (names []string) {
	l := r.env.Lease
	if l == nil || l.turn == nil || r.env.Host == nil {
		return nil
	}
	l.turn <- struct{}{}
	hosts := l.presentHosts()
	<-l.turn
	errs := askHosts(ctx, firstAnswer, hosts, func(ctx context.Context, i int) error {
		h, err := r.env.Host(ctx, hosts[i].spec)
		if err != nil {
			return err
		}
		return do(ctx, h)
	})
	for i, err := range errs {
		if err == nil {
			names = append(names, hosts[i].spec.Name)
		}
	}
	return names
}
