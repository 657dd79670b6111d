package recorder

import (
	"cmp"
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Members that a recovery has removed may form a quorum under the cluster's ID. They continue the chain of a recorder that
// reaches only them, so only a backup of the recovered cluster gives them away.

// listingTimeout is short, because the recording has to begin also while a destination is down.
const listingTimeout = 5 * time.Second

// checkNotRemoved asks the destinations only if a voter is missing. Removed members always miss the survivor.
func (r *recorder) checkNotRemoved(ctx context.Context, c world.Cluster, revision int64) error {
	if b := c.Budget(); b.Healthy == b.Voters {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	return cmp.Or(lists.MapParallel(r.Destinations, func(d Destination) error {
		_, bases, _ := d.List(ctx) // its uploader reports an error
		return segment.CheckNotRemoved(bases, c.ID, revision)
	})...)
}

// watchForRecovery repeats that check, since the first backup of the recovered cluster may come later.
func (f *following) watchForRecovery(ctx context.Context) {
	for engine.Sleep(ctx, f.Pace.Audit) {
		revision, err := f.member.readRevision(ctx)
		if err != nil {
			continue // the probes report it
		}
		if err := f.checkNotRemoved(ctx, f.member.session.Cluster, revision); err != nil {
			f.fail(ctx, err)
			return
		}
	}
}
