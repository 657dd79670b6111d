package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// Large voters may be compared while a learner copies, instead of before its addition. This file is Q21 for its promotion.

// deferredCopy is decided for each learner that the run adds or promotes: see nameLearner.
const deferredCopy engine.Decision[learnerCopy] = "learner_copy"

// deferrableComparison describes, for a learner that a plan adds, the comparison that its promotion may take over.
const deferrableComparison engine.Transient[string] = "deferrable_comparison"

type learnerCopy struct {
	IsDue  bool   `json:"due,omitempty"`    // the voters have to be compared before the promotion
	Leader string `json:"leader,omitempty"` // the ID of the member that it has copied from; "" if that is not known
}

// nameLearner names a learner also before it has an ID.
func nameLearner(peerURLs []string) string {
	return strings.Join(slices.Sorted(slices.Values(peerURLs)), ",")
}

func beginComparison(ctx context.Context, l engine.Look, a AddArgs, c world.Cluster) error {
	deferredCopy.Set(l, nameLearner(a.PeerURLs), learnerCopy{IsDue: true, Leader: c.Leader})
	l.Say, l.Progress, l.Warn, l.Extend = func(string, ...any) {}, func(int64, int64) {}, nil, nil // the task will have ended
	acc, err := etcdclient.New(l, a.Reach)
	if err == nil {
		examine.HeavyOf(acc).CompareInBackground(ctx, c)
	}
	return err
}

// precheckPromote announces the comparison for a learner. Another run may have added it without one.
func precheckPromote(ctx context.Context, l engine.Look, a PromoteArgs, w *world.World) error {
	if err := etcdclient.PrecheckRoot(ctx, l, a, w); err != nil {
		return err
	}
	learner := w.Cluster.Find(memberlist.CanonicalID(a.ID))
	if learner == nil || !learner.Learner {
		return nil
	}
	if learner.Planned != "" {
		offerComparison(l, nameLearner(learner.PeerURLs))
		return nil
	}
	copied, isDecided := deferredCopy.Get(l, nameLearner(learner.PeerURLs))
	if !isDecided {
		copied = judgeUnknownCopy(w.Cluster)
	}
	deferredCopy.Set(l, nameLearner(learner.PeerURLs), copied)
	if !copied.IsDue {
		return nil
	}
	return announcePause(ctx, l, a.Reach, w.Cluster)
}

func offerComparison(l engine.Look, learner string) {
	if text, isDeferrable := deferrableComparison.Get(l, learner); isDeferrable {
		deferredCopy.Set(l, learner, learnerCopy{IsDue: true})
		l.Postpone(engine.LongWork{Name: learner, Text: text + ", while the learner copies and before its promotion"})
	}
}

// judgeUnknownCopy decides on a learner that another run has added. Only large voters may not have been compared then.
func judgeUnknownCopy(c world.Cluster) learnerCopy {
	return learnerCopy{IsDue: heavy.HasLarge(c.Members...)}
}

// checkCopiedSource finishes the comparison before a learner is promoted, if that is due.
func checkCopiedSource(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, learner *memberlist.Member) error {
	if learner == nil {
		return nil
	}
	copied, isDecided := deferredCopy.Get(h.Look, nameLearner(learner.PeerURLs))
	if isDecided && !copied.IsDue {
		return nil
	}
	c, err := surveyKnown(ctx, acc)
	if err != nil || (!isDecided && !judgeUnknownCopy(c).IsDue) {
		return err
	}
	err = settleSource(ctx, acc, c, func(ctx context.Context, c world.Cluster) (*heavy.Comparison, error) {
		compared, err := examine.HeavyOf(acc).AwaitForChange(ctx, c)
		return compared, cmp.Or(judgeCopy(compared.KeepComparable(), c, learner.ID, copied.Leader).Err(), err)
	})
	if err != nil {
		return err
	}
	deferredCopy.Set(h.Look, nameLearner(learner.PeerURLs), learnerCopy{})
	return h.GuardAgain(ctx)
}

// judgeCopy is judgeSource for a learner that has copied from a leader, which may be an earlier or an unknown one. Another
// leader does not change what the learner has, so the remedy begins with its removal.
func judgeCopy(h *heavy.Comparison, c world.Cluster, learner, leader string) world.Verdict {
	source := c.Member(leader)
	then := c
	then.Leader = leader
	v := judgeSource(h, then)
	if v.OK() {
		v = judgeSource(h, c)
	}
	if v.OK() && leader != "" && (source == nil || source.Health != world.Healthy) {
		v.Checks = []world.Check{{
			ID: "Q21", Text: fmt.Sprintf("the learner has copied from member %s, which does not serve now, so its data cannot be compared", leader),
			Help: "see with " + advice.Inline("check", "--hash") + " that the other members have the same data",
		}}
	}
	for i, q := range v.Checks {
		v.Checks[i].Help = fmt.Sprintf("unless a rescue task does so, remove the learner with %s. Before you add it again, %s",
			advice.Run("remove-member", "id="+learner), q.Help)
	}
	return v
}
