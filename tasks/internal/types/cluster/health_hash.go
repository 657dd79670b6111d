package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// postponesHash reports whether a run waits for something else anyway. The comparison of a large database would then only
// use up the task's time, and the disks of members that are catching up.
func (a HealthArgs) postponesHash(l engine.Look, s healthState) bool {
	isWaitingRun := a.WaitFor != nil && !l.Began.IsZero()
	if !isWaitingRun || heavy.LargestInUse(s.Cluster.Members) <= heavy.Tiny {
		return false
	}
	a.Hash = nil
	return awaitHealth(a, newHealthResults(s)) != nil
}

// compareForHealth leaves a comparison that is long, or that pauses the members, to the run. A member that gives no HashKV is a result.
// Snapshots that are unfinished and show no difference are an error, because the results would read like a difference.
func compareForHealth(ctx context.Context, a *etcdclient.Cluster, c world.Cluster) (*heavy.Comparison, error) {
	compare := examine.HeavyOf(a).CompareForChange
	isPlan := a.Look.Began.IsZero()
	if isPlan && examine.HeavyOf(a).IsLong(ctx, c) {
		return nil, engine.ErrImagined
	}
	if isPlan {
		compare = examine.HeavyOf(a).Compare
	}
	h, err := compare(ctx, c)
	switch {
	case errors.Is(err, heavy.ErrNoHarmlessWay) && isPlan:
		return nil, engine.ErrImagined
	case errors.Is(err, heavy.ErrNoHarmlessWay):
		return nil, err
	case errors.Is(err, conn.ErrNotPermitted), errors.Is(err, context.DeadlineExceeded), ctx.Err() != nil:
		return h, cmp.Or(err, ctx.Err())
	case h.Method == heavy.OfSnapshots && h.AreAnswersEqual():
		return h, err
	}
	return h, nil
}

// announcePause is the Precheck of a task that calls CompareForChange.
func announcePause(ctx context.Context, l engine.Look, r etcdclient.Reach, model world.Cluster) error {
	if len(etcdclient.ListLiveVoters(model)) == 0 {
		heavy.AllowUnforeseenPause(l, model)
		return nil
	}
	if heavy.LargestInUse(model.Members) <= heavy.Tiny {
		return nil
	}
	a, err := etcdclient.New(l, r)
	if err != nil {
		return err
	}
	if err := examine.HeavyOf(a).AnnouncePause(ctx, model); err != nil {
		return engine.Definite(err)
	}
	if l.Postpone == nil { // this is not a plan
		return nil
	}
	if work, isLong := examine.HeavyOf(a).FindLongWork(ctx, model); isLong {
		l.Postpone(work)
	}
	return nil
}
