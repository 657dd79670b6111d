package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keydiff"
)

// removalLoss is decided by member ID while the member serves, because the run has usually stopped it before its removal.
const removalLoss engine.Decision[engine.Loss] = "removal_loss"

// findLossOfRemoval finds the writes that a serving voter has acknowledged, and that the voters which stay do not have.
func findLossOfRemoval(ctx context.Context, l engine.Look, a RemoveArgs, w *world.World) engine.Loss {
	id := memberlist.CanonicalID(a.ID)
	decided, isDecided := removalLoss.Get(l, id)
	m := w.Cluster.Member(id)
	isRun := !l.Began.IsZero()
	if m == nil || !hasServed(*m) || (isDecided && isRun) {
		return decided
	}
	model, leaving := w.Clone().Cluster, *m
	decide := func(ctx context.Context, l engine.Look) (engine.Loss, error) {
		loss := compareLeavingMember(ctx, l, a.Reach, model, leaving)
		if ctx.Err() == nil {
			removalLoss.Set(l, id, loss)
		}
		return loss, ctx.Err()
	}
	if work, isLong := findLongComparison(ctx, l, a.Reach, withLeaving(model, leaving)); isLong && !leaving.Learner {
		work.First = decide
		l.Postpone(work)
		return engine.Loss{}
	}
	loss, _ := decide(ctx, l) // the caller sees the end of ctx too
	return loss
}

// withLeaving returns the model with the leaving member first, and the voters that stay.
func withLeaving(model world.Cluster, leaving world.Member) world.Cluster {
	leaving.Health = world.Healthy // a plan may have stopped it in the model
	staying := lists.Filter(etcdclient.ListLiveVoters(model), func(other world.Member) bool { return other.ID != leaving.ID })
	model.Members = append([]world.Member{leaving}, staying...)
	return model
}

func compareLeavingMember(ctx context.Context, l engine.Look, r etcdclient.Reach, model world.Cluster, leaving world.Member) engine.Loss {
	id, quorum := leaving.ID, model.Budget().Quorum
	model = withLeaving(model, leaving)
	leaving, staying := model.Members[0], model.Members[1:]
	if leaving.Learner || len(staying) == 0 {
		return engine.Loss{}
	}
	acc, err := etcdclient.New(l, r)
	if err != nil {
		return engine.Loss{} // the task fails with this error before it removes anything
	}
	isOutvoted := false
	compareKeys := keydiff.CompareMembers
	if leaving.Lacks == 0 {
		h, err := examine.HeavyOf(acc).Recall(ctx, model) // without an equal hash, the keys have to show that nothing is lost
		if h.HasEqual(id) {
			return engine.Loss{}
		}
		isUnsuspected := errors.Is(err, heavy.ErrNoHarmlessWay) && h.AreAnswersEqual()
		if isUnsuspected && len(staying) >= quorum {
			compareKeys = keydiff.CompareUnchecked
		}
		agreeing := h.Agreeing()
		isOutvoted = len(agreeing) > 1 && slices.Contains(h.ListAnswered(), id)
		if isOutvoted {
			staying = lists.Filter(staying, func(other world.Member) bool { return slices.Contains(agreeing, other.ID) })
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute+progress.AtSlowRate(4*heavy.LargestInUse(model.Members)))
	defer cancel()
	d := compareKeys(ctx, examine.HeavyOf(acc), leaving, staying[0])
	if d.Relate(isOutvoted).Covers() {
		return engine.Loss{}
	}
	return describeRemovalLoss(d, leaving.Label(), staying[0].Label())
}

// hasServed reports whether the survey has found the member serving, whatever a plan has done to it since.
func hasServed(m world.Member) bool { return m.Endpoint != "" && m.Standing == world.Serves }

func describeRemovalLoss(d keydiff.Difference, leaving, staying string) engine.Loss {
	what := "any writes that " + leaving + " has and " + staying + " lacks"
	if d.HasOwnWrites() {
		what = "the writes that " + leaving + " has and " + staying + " lacks"
	}
	return engine.Loss{What: what, Detail: strings.Join(d.Describe(leaving, staying), " "), Typed: "lose the writes of " + leaving}
}
