package etcd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/internal/heavy"
)

// precheckAdd compares the data of the voters that stay, since the new member copies the leader's. Afterwards
// the copy would outvote the others. Lost writes are left to the guard, which knows them from each survey.
func precheckAdd(ctx context.Context, l engine.Look, a AddArgs, w *world.World) error {
	if err := access.PrecheckRoot(ctx, l, a, w); err != nil {
		return err
	}
	staying := w.Cluster
	if staying.Members = access.ListLiveVoters(staying); len(staying.Members) < 2 {
		return nil
	}
	name := "source"
	for _, m := range staying.Members {
		name += " " + m.ID
	}
	return access.CheckOnce(l, name, func() error {
		acc, err := access.New(l, a.Reach)
		if err != nil {
			return err
		}
		h, err := heavyOf(acc).Recall(ctx, staying)
		if errors.Is(err, context.Canceled) {
			return err
		}
		if why := whyNotCompared(h, err, staying); why != "" && l.Warn != nil {
			l.Warn("The data of the members is not compared", fmt.Sprintf(
				"The cause: %s. The new member copies the leader's data, which is not known to equal that of the others. To compare it first, run %s.",
				why, advice.Inline("check", "--hash")))
		}
		return judgeSource(h.KeepComparable(), staying).Err()
	})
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
	answered := heavy.Comparison{By: h.By}
	odd := answered.Outliers()
	q := world.Check{
		ID: "Q21",
		Text: fmt.Sprintf("%s have different data (%s), and the new member could get the wrong data",
			joinLabels(c, h.ListAnswered(), " and "), h.DescribeMethod()),
		Help: advice.Inline("check", "--hash") + " compares all members, shows the keys that differ, and prints the commands that help",
	}
	if odd == nil {
		return world.Verdict{Checks: []world.Check{q}}
	}
	right := slices.DeleteFunc(h.ListAnswered(), func(id string) bool { return slices.Contains(odd, id) })
	if len(right) == 0 || slices.Contains(right, c.Leader) {
		return world.Verdict{}
	}
	q.Text = fmt.Sprintf("the data of %s differs from the data of the other members (%s), and the new member could receive the wrong data",
		joinLabels(c, odd, " and "), h.DescribeMethod())
	q.Help = "first move the leadership to one of the other members: " + c.AdviseLeader(*c.Member(right[0]))
	return world.Verdict{Checks: []world.Check{q}}
}
