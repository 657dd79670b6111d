package heavy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A change that depends on a comparison gets one even if no harmless way exists, provided that its plan says so, and
// that the quorum can do without each member in turn.

// mayPause says, by cluster ID, whether a plan has allowed a pause. The ID is "" for a cluster that the run creates.
const mayPause engine.Decision[bool] = "may_pause"

// lacksHarmlessWay says, by cluster ID, why a run has had to refuse a comparison. The plan of its resume announces the pause.
const lacksHarmlessWay engine.Decision[string] = "lacks_harmless_way"

// CompareForChange is Compare for a run whose plan has called AnnouncePause. If no harmless way exists, it compares by
// HashKV, however long each member pauses. The error wraps ErrNoHarmlessWay if it may not do that.
func (c Cluster) CompareForChange(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	h, err := c.Compare(ctx, cluster)
	if !errors.Is(err, ErrNoHarmlessWay) {
		return h, err
	}
	if cluster.Budget().IsExposed() {
		return h, refusePause(err)
	}
	if !isPauseAllowed(c.Look, cluster.ID) {
		lacksHarmlessWay.Set(c.Look, cluster.ID, prose.OneLine(err.Error()))
		return h, refuseUnannouncedPause(c.Look, err)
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

// AnnouncePause warns in a plan if CompareForChange is known to need a pause: because the plan's own comparison has found
// no harmless way, or because this machine has no room for a snapshot. It returns an error if the run may not pause the
// members then. cluster is the model at the time of the comparison.
func (c Cluster) AnnouncePause(ctx context.Context, cluster world.Cluster) error {
	return c.AnnouncePauseFor(ctx, cluster, nil)
}

// AnnouncePauseFor is AnnouncePause for a caller whose own comparison has found no harmless way, with that error.
func (c Cluster) AnnouncePauseFor(ctx context.Context, cluster world.Cluster, cause error) error {
	readable := listReadable(cluster)
	if cluster.Budget().Healthy < 2 || LargestInUse(readable) <= Tiny {
		return nil
	}
	k := c.newComparer(ctx, cluster)
	if cause == nil {
		cause = k.foreseePause(ctx)
	}
	wasAnnounced, _ := mayPause.Get(c.Look, cluster.ID)
	switch {
	case cause == nil:
		mayPause.Set(c.Look, cluster.ID, wasAnnounced)
	case cluster.Budget().IsExposed():
		return refusePause(cause)
	default:
		k.warnOfPause(cause)
		mayPause.Set(c.Look, cluster.ID, true)
	}
	return nil
}

// AllowUnforeseenPause takes the place of AnnouncePause if the plan can ask no member of the cluster, as in a restore. The
// size of the data is then not known, and the recovery must not stop at its proof. The run warns if it needs the pause.
func AllowUnforeseenPause(l engine.Look, model world.Cluster) { mayPause.Set(l, model.ID, true) }

// isPauseAllowed is false if no plan has decided on the pause.
func isPauseAllowed(l engine.Look, clusterID string) bool {
	isAllowed, isDecided := mayPause.Get(l, clusterID)
	if !isDecided {
		isAllowed, _ = mayPause.Get(l, "")
	}
	return isAllowed
}

// foreseePause returns why the members will have no harmless comparison; nil if no such cause is known.
func (k *comparer) foreseePause(ctx context.Context) error {
	last, _ := memo.Get[lastComparison](k.Look.Kept, k.cluster.ID)
	if errors.Is(last.err, ErrNoHarmlessWay) {
		return last.err
	}
	if why, isDecided := lacksHarmlessWay.Get(k.Look, k.cluster.ID); isDecided {
		return engine.Tag(errors.New(why), ErrNoHarmlessWay)
	}
	if canCreateScratch() {
		return nil
	}
	if far, _ := k.listDownloaded(ctx); len(far) > 0 && !k.areQuick(ctx, k.readable, k.loads) {
		return ErrNoRoom
	}
	return nil
}

func refuseUnannouncedPause(l engine.Look, cause error) error {
	err := fmt.Errorf("%w. HashKV would pause each member, which the plan has not announced", cause)
	if l.RollsBack { // no plan prechecks its tasks
		return err
	}
	return fmt.Errorf("%w. Resume the run: its plan then announces the pause, if that is still needed", err)
}

func refusePause(cause error) error {
	return fmt.Errorf("the job has to compare the members' data, and HashKV would pause a member that the quorum needs. "+
		"Snapshots would cause no pause, but %w", cause)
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
		prose.Duration(longest.Round(time.Second)), prose.OneLine(cause.Error())))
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
