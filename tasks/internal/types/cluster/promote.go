package cluster

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func memberPromoteType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[PromoteArgs, etcdclient.Listing, PromoteResults]{
		Name:      "etcd_member_promote",
		Doc:       "Makes a learner a voter. Waits until the learner answers and has caught up with the leader. Does nothing if it is already a voter.",
		Effect:    engine.Change,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.12},
		Retryable: true,
		Timeout:   etcdclient.ChangeTimeout,
		Surveyed:  true,
		Check: func(a PromoteArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, a.CheckAPI())
		},
		Observe:  connect.Observe(etcdclient.For, observeList[PromoteArgs]),
		Watch:    func(a PromoteArgs) engine.Watcher { return examine.WatchMembers(a.Reach, a.ID) },
		Plan:     plans.Saying("promote the learner", planPromote),
		Precheck: precheckPromote,
		Guard: func(_ string, a PromoteArgs, _ etcdclient.Listing, w *world.World) world.Verdict {
			return w.Cluster.MayPromote(memberlist.CanonicalID(a.ID))
		},
		Apply: connect.Apply(etcdclient.For, func(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a PromoteArgs, s etcdclient.Listing) (PromoteResults, error) {
			if err := checkCopiedSource(ctx, h, acc, s.Find(memberlist.CanonicalID(a.ID))); err != nil {
				return PromoteResults{}, engine.Definite(err)
			}
			return applyPromote(ctx, h, acc, a, settle)
		}),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a PromoteArgs, _ etcdclient.Listing) (engine.Settlement, PromoteResults, error) {
			return settlePromote(ctx, acc, a, settle)
		}),
		Verify: connect.Verify(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a PromoteArgs, r PromoteResults) (bool, error) {
			list, err := acc.ReadAgreedList(ctx)
			if err != nil {
				return false, err
			}
			return hasVote(list, r.ID)
		}),
		Advance: func(_, _ string, a PromoteArgs, _ PromoteResults, w *world.World) {
			w.PromoteMember(memberlist.CanonicalID(a.ID))
		},
	})
}

// PromoteArgs is the arguments of etcd_member_promote.
type PromoteArgs struct {
	ID string `play:"id,required,member" doc:"The learner's ID, hex."`
	etcdclient.Reach
}

// PromoteResults is the results of etcd_member_promote.
type PromoteResults struct {
	ID string `play:"id" doc:"As given, hex without leading zeros."`
}

func planPromote(p engine.Planning, a PromoteArgs, s etcdclient.Listing) (engine.Planned, PromoteResults) {
	c := p.World.Cluster
	planned := engine.Planned{Needed: true}
	if p.Unknown["id"] {
		planned.Unknown = []string{"id"}
	}
	r := PromoteResults{ID: memberlist.CanonicalID(a.ID)}
	m := c.Find(r.ID)
	n := c.Budget().Voters
	if now := s.Find(r.ID); p.Observed && s.Linear && now != nil && !now.Learner {
		return engine.Planned{Summary: now.Name + " is already a voter"}, r
	}
	switch {
	case !c.Known || m == nil: // the guard reports the problem
		planned.Summary = "the learner becomes a voter"
	case !m.Learner:
		planned.Needed = false
		planned.Summary = m.Label() + " is already a voter"
	default:
		planned.Summary = "the learner becomes a voter; " + memberlist.DescribeQuorum(n, n+1)
	}
	return planned, r
}

func applyPromote(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a PromoteArgs, settle time.Duration) (PromoteResults, error) {
	id, err := memberlist.ParseID(a.ID)
	if err != nil {
		return PromoteResults{}, engine.Definite(err)
	}
	r := PromoteResults{ID: memberlist.HexID(id)}
	acc.RecallSurvey() // the guard's
	if done, err := awaitLearner(ctx, acc, r.ID); done || err != nil {
		return r, engine.Definite(err)
	}
	send := func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberPromote(ctx, id)
		return err
	}
	var first etcdclient.Listing
	if acc.Leader != nil { // it has answered a moment ago
		first = etcdclient.Listing{Linear: acc.Leader.Health == world.Healthy, Endpoint: acc.Leader.Endpoint}
	}
	err = acc.SendUntilTaken(ctx, first, send, func(ctx context.Context, o etcdclient.Outcome, err error) (bool, error) {
		switch o {
		case etcdclient.OutcomeLearnerBehind:
			h.Say("the learner has not caught up with the leader; trying again")
			return false, fmt.Errorf("etcd still refuses the promotion: %s", rpctypes.ErrorDesc(err))
		case etcdclient.OutcomeUnknown:
			return awaitPromotion(ctx, acc, r.ID, settle, err)
		}
		if l, listErr := acc.ReadAgreedList(ctx); listErr == nil {
			if done, _ := hasVote(l, r.ID); done {
				return true, nil
			}
		}
		return false, etcdclient.StopPolling("%s", rpctypes.ErrorDesc(err))
	})
	return r, err
}

func settlePromote(ctx context.Context, acc *etcdclient.Cluster, a PromoteArgs, settle time.Duration) (engine.Settlement, PromoteResults, error) {
	id := memberlist.CanonicalID(a.ID)
	_, last, err := acc.WatchList(ctx, settle, func(now etcdclient.Listing) bool {
		m := now.Find(id)
		return m == nil || !m.Learner
	})
	if err != nil {
		return "", PromoteResults{}, err
	}
	switch m := last.Find(id); {
	case m == nil:
		return engine.Conflict, PromoteResults{}, nil
	case m.Learner:
		return engine.NotDone, PromoteResults{}, nil
	}
	return engine.Done, PromoteResults{ID: id}, nil
}

// hasVote reports whether the member is a voter; the error says why not.
func hasVote(l etcdclient.Listing, id string) (bool, error) {
	switch m := l.Find(id); {
	case m == nil:
		return false, etcdclient.StopPolling("member %s is not in the list", id)
	case m.Learner:
		return false, fmt.Errorf("member %s is still a learner", id)
	}
	return true, nil
}

// awaitPromotion waits for a promotion whose answer was lost. If it does not take effect,
// it can be sent again, because promoting a member twice does no harm. Another member may
// be the leader by then.
func awaitPromotion(ctx context.Context, a *etcdclient.Cluster, id string, settle time.Duration, lost error) (votes bool, err error) {
	arrived, _, err := a.WatchList(ctx, settle, func(l etcdclient.Listing) bool {
		done, _ := hasVote(l, id)
		return done
	})
	if arrived || err != nil {
		return arrived, err
	}
	if votes, err = awaitLearner(ctx, a, id); votes || err != nil {
		return votes, err
	}
	a.Look.Say("the promotion had no effect; sending it again")
	return false, fmt.Errorf("the answer to the promotion was lost: %w", lost)
}

// awaitLearner waits until the learner has caught up, and reports its progress. votes is
// true if it is already a voter. It makes the promotion go to the leader, because a
// follower has to forward it, and one older than 3.5.28 or 3.6.6 cannot do that while
// authentication is on.
func awaitLearner(ctx context.Context, a *etcdclient.Cluster, id string) (votes bool, err error) {
	err = engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		c := a.Survey(ctx)
		if !c.Known {
			return false, fmt.Errorf("%s", c.Why)
		}
		m := c.Member(id)
		switch {
		case m == nil:
			return false, etcdclient.StopPolling("member %s is not in the list", id)
		case !m.Learner:
			votes = true
			return true, nil
		}
		a.Leader = c.Member(c.Leader)
		ready := m.CaughtUp()
		if m.Health == world.Healthy && m.Lacks > 0 { // it does not get them by waiting
			return false, etcdclient.StopPolling("%s. If the leader has all the data, replaying its Raft log does not reproduce that data. "+
				"In that case, rebuild the cluster from the leader's data: %s",
				ready.Text, advice.Inline("run", "restore-v3", "--var", "even_if_healthy=true"))
		}
		if !ready.Holds {
			a.Look.Say("%s", ready.Text)
			return false, fmt.Errorf("%s", ready.Text)
		}
		return true, nil
	})
	return votes, err
}
