package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// sourceComparison says how far the run has come with the comparison for Q21. One comparison serves all its additions.
const sourceComparison engine.Decision[comparisonState] = "source_comparison"

type comparisonState string

const (
	// comparisonDue has not passed. A missing decision means the same.
	comparisonDue comparisonState = "due"
	// comparisonPostponed needs a pause, which a plan does not cause. Only the run's own comparison ends this state.
	comparisonPostponed comparisonState = "postponed"
	// comparisonSettled was made, was not needed, or was left out with a warning.
	comparisonSettled comparisonState = "settled"
)

// precheckAdd compares the data of the voters that stay, since the new member copies the leader's. Afterwards
// the copy would outvote the others. Lost writes are left to the guard, which knows them from each survey.
func precheckAdd(ctx context.Context, l engine.Look, a AddArgs, w *world.World) error {
	if err := etcdclient.PrecheckRoot(ctx, l, a, w); err != nil {
		return err
	}
	deferredCopy.Set(l, nameLearner(a.PeerURLs), learnerCopy{})
	before, _ := sourceComparison.Get(l, "")
	wasPostponed := before == comparisonPostponed
	state, err := compareSourceInPlan(ctx, l, a, w.Cluster, wasPostponed)
	if !wasPostponed {
		sourceComparison.Set(l, "", state)
	}
	return err
}

func compareSourceInPlan(ctx context.Context, l engine.Look, a AddArgs, model world.Cluster, wasPostponed bool) (comparisonState, error) {
	staying := model
	if staying.Members = etcdclient.ListLiveVoters(model); len(staying.Members) < 2 {
		return comparisonSettled, nil
	}
	acc, err := etcdclient.New(l, a.Reach)
	if err != nil {
		return comparisonDue, err
	}
	if work, isLong := findLongComparison(ctx, l, a.Reach, staying); isLong && !wasPostponed {
		return postponeSource(ctx, acc, a, staying, work)
	}
	h, err := examine.HeavyOf(acc).Recall(ctx, staying)
	if errors.Is(err, context.Canceled) {
		return comparisonDue, err
	}
	needsPause := errors.Is(err, heavy.ErrNoHarmlessWay)
	if needsPause && (wasPostponed || !model.Budget().IsExposed()) {
		return comparisonPostponed, examine.HeavyOf(acc).AnnouncePauseFor(ctx, model, err)
	}
	if !wasPostponed {
		warnOfUncomparedSource(l, whyNotCompared(h, err, staying))
	}
	if err := judgeSource(h.KeepComparable(), staying).Err(); err != nil {
		return comparisonDue, err
	}
	return comparisonSettled, nil
}

// findLongComparison describes the comparison of a cluster's voters if a plan has to leave it to its run.
func findLongComparison(ctx context.Context, l engine.Look, r etcdclient.Reach, c world.Cluster) (work engine.LongWork, isLong bool) {
	acc, err := etcdclient.New(l, r) // the task reports an error
	if err != nil || l.Postpone == nil {
		return work, false
	}
	return examine.HeavyOf(acc).FindLongWork(ctx, c)
}

// postponeSource leaves the comparison of the voters that stay to the run. Only the promotion of a learner may offer to make
// it later: a learner can be removed again, but a member that has been given up cannot come back, and a new voter would
// outvote the others at once.
func postponeSource(ctx context.Context, acc *etcdclient.Cluster, a AddArgs, staying world.Cluster, work engine.LongWork) (comparisonState, error) {
	now, err := surveyKnown(ctx, acc)
	if err != nil {
		return comparisonDue, err
	}
	givesUpMember := slices.ContainsFunc(now.Members, func(m world.Member) bool { return !m.Learner && hasServed(m) && staying.Member(m.ID) == nil })
	if a.addition().Learner && !givesUpMember {
		work.Name = nameLearner(a.PeerURLs)
		deferrableComparison.Set(acc.Look, work.Name, work.Text)
	}
	work.First = func(ctx context.Context, l engine.Look) (engine.Loss, error) {
		acc, err := etcdclient.New(l, a.Reach)
		if err == nil {
			err = settleSource(ctx, acc, staying, examine.HeavyOf(acc).AwaitForChange)
		}
		return engine.Loss{}, err
	}
	acc.Look.Postpone(work)
	return comparisonDue, nil
}

// checkSource makes the comparison before an addition, unless it is settled. A deferred one only begins.
func checkSource(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a AddArgs) error {
	state, _ := sourceComparison.Get(h.Look, "")
	copied, _ := deferredCopy.Get(h.Look, nameLearner(a.PeerURLs))
	if state == comparisonSettled && !copied.IsDue {
		return nil
	}
	c, err := surveyKnown(ctx, acc)
	if err != nil {
		return err
	}
	if copied.IsDue && a.addition().Learner && state != comparisonPostponed {
		return beginComparison(ctx, h.Look, a, c)
	}
	if err := settleSource(ctx, acc, c, examine.HeavyOf(acc).CompareForChange); err != nil {
		return err
	}
	deferredCopy.Set(h.Look, nameLearner(a.PeerURLs), learnerCopy{})
	return h.GuardAgain(ctx)
}

// settleSource compares the voters of c. The run leaves out a comparison that is due only where a plan would, and in a
// rollback, for which no plan announces a pause.
func settleSource(ctx context.Context, acc *etcdclient.Cluster, c world.Cluster, compare func(context.Context, world.Cluster) (*heavy.Comparison, error)) error {
	state, _ := sourceComparison.Get(acc.Look, "")
	if state == comparisonPostponed || len(etcdclient.ListLiveVoters(c)) >= 2 {
		compared, err := compare(ctx, c)
		awaitsAnnouncement := errors.Is(err, heavy.ErrNoHarmlessWay) && !c.Budget().IsExposed() && !acc.Look.RollsBack
		isRequired := state == comparisonPostponed || awaitsAnnouncement || errors.As(err, new(*world.Refusal))
		if err != nil && (isRequired || ctx.Err() != nil) {
			return err
		}
		if err != nil {
			warnOfUncomparedSource(acc.Look, err.Error())
		}
		if err := judgeSource(compared.KeepComparable(), c).Err(); err != nil {
			return err
		}
	}
	sourceComparison.Set(acc.Look, "", comparisonSettled)
	return nil
}

// warnOfUncomparedSource does nothing if why is "".
func warnOfUncomparedSource(l engine.Look, why string) {
	if why != "" && l.Warn != nil {
		l.Warn("The data of the members is not compared", fmt.Sprintf(
			"The cause: %s. The new member copies the leader's data, which is not known to equal that of the others. To compare it first, run %s.",
			why, advice.Inline("check", "--hash")))
	}
}

// whyNotCompared says why a comparison that has ended with err is incomplete; "" if it is complete.
func whyNotCompared(h *heavy.Comparison, err error, c world.Cluster) string {
	switch {
	case err != nil:
		return err.Error()
	case len(h.Missing) > 0:
		return describeComparison(h, c)
	case !h.IsComparable():
		return "the history was compacted during each attempt"
	}
	return ""
}

// judgeSource is Q21 by the hashes of the voters in c: the leader has the data that most of them have.
func judgeSource(h *heavy.Comparison, c world.Cluster) world.Verdict {
	if h.AreAnswersEqual() {
		return world.Verdict{}
	}
	right := h.Agreeing()
	q := world.Check{
		ID: "Q21",
		Text: fmt.Sprintf("%s have different data (%s), and the new member could get the wrong data",
			joinLabels(c, h.ListAnswered(), " and "), h.DescribeMethod()),
		Help: advice.Inline("check", "--hash") + " compares all members, shows the keys that differ, and prints the commands that help",
	}
	withAllWrites := lists.Count(h.ListAnswered(), func(id string) bool { return !h.By[id].Behind })
	if 2*len(right) <= withAllWrites {
		return world.Verdict{Checks: []world.Check{q}}
	}
	if slices.Contains(right, c.Leader) {
		return world.Verdict{}
	}
	q.Text = fmt.Sprintf("the data of %s differs from the data of the other members (%s), and the new member could receive the wrong data",
		joinLabels(c, lists.Without(h.ListAnswered(), right...), " and "), h.DescribeMethod())
	q.Help = "first move the leadership to one of the other members: " + c.AdviseLeader(*c.Member(right[0]))
	return world.Verdict{Checks: []world.Check{q}}
}
