package recorder

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// Members that a recovery has removed may form a quorum under the cluster's ID. They continue the chain of a recorder that
// reaches only them, so only a backup of the recovered cluster gives them away.

// listingTimeout is short, because the recording has to begin also while a destination is down.
const listingTimeout = 5 * time.Second

// checkNotRemoved asks the destinations only if a voter is missing.
func (r *recorder) checkNotRemoved(ctx context.Context, c world.Cluster) error {
	if !c.MayBeRemoved() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	return c.CheckNotRemoved(slices.Concat(lists.MapParallel(r.Destinations, func(d Destination) []world.Witness {
		if d.ReadWitnesses == nil {
			return nil
		}
		return d.ReadWitnesses(ctx)
	})...))
}

// watchForRecovery repeats that check, since the first backup of the recovered cluster may come later.
func (f *following) watchForRecovery(ctx context.Context, l engine.Look) {
	for f.member.session.Cluster.MayBeRemoved() && engine.Sleep(ctx, f.Pace.Audit) {
		session, err := examine.OpenSession(ctx, l)
		if err != nil {
			continue // the probes report it
		}
		if err := f.checkNotRemoved(ctx, session.Cluster); err != nil {
			f.fail(ctx, err)
			return
		}
	}
}
