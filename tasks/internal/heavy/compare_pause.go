package heavy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// A change that depends on a comparison gets one even if no harmless way exists. Its plan says so.

// CompareForChange is Compare for a run whose plan has called AnnouncePause. If no harmless way exists, it compares by
// HashKV, however long each member pauses.
func (c Cluster) CompareForChange(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	h, err := c.Compare(ctx, cluster)
	if !errors.Is(err, ErrNoHarmlessWay) {
		return h, err
	}
	k := c.begin(ctx, cluster)
	k.warnOfPause(err)
	if err := k.awaitEarlierHashes(ctx); err != nil {
		return k.newComparison(), err
	}
	h, err = k.compareHashes(ctx, anyPause)
	k.rememberEqual(h)
	return k.share(h, err)
}

// AnnouncePause warns in a plan if CompareForChange is known to pause the members: because the plan's own comparison has
// found no harmless way, or because this machine has no room for a snapshot.
func (c Cluster) AnnouncePause(ctx context.Context, cluster world.Cluster) {
	readable := listReadable(cluster)
	k := &comparer{Cluster: c, cluster: cluster, readable: readable, loads: c.readLoadsOnce(ctx, readable)}
	last, _ := memo.Get[lastComparison](c.Look.Kept, cluster.ID)
	switch {
	case len(readable) < 2 || LargestInUse(readable) <= Tiny:
	case errors.Is(last.err, ErrNoHarmlessWay):
		k.warnOfPause(last.err)
	case !hasScratchRoom(readable) && !k.areQuick(ctx, readable, k.loads):
		k.warnOfPause(ErrNoRoom)
	}
}

func (k *comparer) warnOfPause(cause error) {
	if k.Look.Warn == nil {
		return
	}
	longest := shortPause
	for _, m := range k.readable {
		longest = max(longest, findCost(m.InUse, k.loads()[m.ID]).pauseAt(speed{}))
	}
	k.Look.Warn("Each member pauses while it computes a hash, and clients may lose leases", fmt.Sprintf(
		"The job has to compare the members' data. One member after the other computes HashKV for that, and answers no client meanwhile, "+
			"for up to about %s on a slow disk. Snapshots would cause no pause, but %s.",
		progress.FormatDuration(longest.Round(time.Second)), prose.OneLine(cause.Error())))
}

// awaitEarlierHashes waits until no member is hashing.
func (k *comparer) awaitEarlierHashes(ctx context.Context) error {
	k.extend(timeToHash(world.Member{InUse: LargestInUse(k.readable)}))
	for loads := k.readLoads(ctx, k.readable); isAnyHashing(loads); loads = k.readLoads(ctx, k.readable) {
		k.say("waiting for a member that is still computing an earlier hash")
		if !engine.Sleep(ctx, time.Second) {
			return fmt.Errorf("a member is still computing an earlier hash: %w", ctx.Err())
		}
	}
	return nil
}
