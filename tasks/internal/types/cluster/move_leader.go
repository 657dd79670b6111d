package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func moveLeaderType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[MoveLeaderArgs, leaderState, MoveLeaderResults]{
		Name: "etcd_move_leader",
		Doc: "Moves the leadership of the cluster to another voter, for example before a restart of the leader. New writes then wait for some milliseconds, not for an election. " +
			"A write that is in progress at that moment can fail, at once or after 7 s, as at every change of the leader. " +
			"Does nothing if the member in from is not the leader, if the member in to is already the leader, or if there is only one voter.",
		Effect:       engine.Change,
		KeepsMembers: true,
		Where:        engine.Controller,
		Usual:        engine.Usual{Seconds: 0.5},
		Retryable:    true,
		Surveyed:     true,
		Adapts:       true,
		Check:        checkMoveLeader,
		Observe: connect.Observe(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a MoveLeaderArgs) (leaderState, error) {
			acc.RecallSurvey()
			c, err := surveyLeader(ctx, acc)
			if err != nil {
				return leaderState{}, nil // the task waits until there is one
			}
			return leaderState{Leader: c.Leader}, nil
		}),
		Plan:     plans.Saying("move the leadership", planMoveLeader),
		Precheck: etcdclient.PrecheckRoot[MoveLeaderArgs],
		Guard: func(_ string, a MoveLeaderArgs, _ leaderState, w *world.World) world.Verdict {
			return w.Cluster.MayMoveLeader(a.target())
		},
		Apply:  connect.Apply(etcdclient.For, applyMoveLeader),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a MoveLeaderArgs, s leaderState) (engine.Settlement, MoveLeaderResults, error) {
			return settleMoveLeader(ctx, acc, a, s, settle)
		}),
		Verify: connect.Verify(etcdclient.For, verifyMoveLeader),
		Advance: func(_, _ string, a MoveLeaderArgs, r MoveLeaderResults, w *world.World) {
			w.Cluster.Leader = a.target()
			for _, m := range w.Cluster.Members {
				if r.To != "" && w.Cluster.UniqueLabel(m) == r.To {
					w.Cluster.Leader = m.ID
				}
			}
		},
	})
}

// MoveLeaderArgs is the arguments of etcd_move_leader.
type MoveLeaderArgs struct {
	From *string `play:"from,member" default:"the current leader" doc:"Move the leadership away from the member with this ID, hex. If that member is not the leader, there is nothing to do."`
	To   *string `play:"to,member" default:"the most up-to-date voter" doc:"Move the leadership to the member with this ID, hex."`
	etcdclient.Reach
}

// source is the ID of the member that must not lead; "" means the present leader.
func (a MoveLeaderArgs) source() string { return memberlist.CanonicalID(plans.ValueOr(a.From, "")) }

// target is the ID of the member that has to lead; "" means any other one.
func (a MoveLeaderArgs) target() string { return memberlist.CanonicalID(plans.ValueOr(a.To, "")) }

// MoveLeaderResults is the results of etcd_move_leader.
type MoveLeaderResults struct {
	Changed bool   `play:"changed" doc:"Whether leadership had to move."`
	From    string `play:"from" doc:"Name of the previous leader."`
	To      string `play:"to" doc:"Name of the current leader."`
	Stall   string `play:"stall" doc:"The longest time that a new write had to wait meanwhile, such as \"120ms\". Empty if the answer to the request was lost."`
}

// leaderState is what etcd_move_leader observes.
type leaderState struct {
	Leader string `json:"leader"` // member ID; "" if the members know none, or not the same one
}

func checkMoveLeader(a MoveLeaderArgs) error {
	if a.target() != "" && a.source() == a.target() {
		return &engine.ArgError{Arg: "to", Text: "This is the same member as in from. Choose another member, or omit the argument to."}
	}
	return a.CheckAPI()
}

// whyNoMove says why leadership can stay where it is; "" if it has to move. leader is the ID
// of the present one.
func (a MoveLeaderArgs) whyNoMove(c *world.Cluster, leader string) string {
	label := labelOf(c, leader)
	switch {
	case leader == "":
		return ""
	case c.Budget().Voters == 1:
		return label + " is the only voter, so no other member can lead"
	case a.target() == leader:
		return label + " is already the leader"
	case a.source() != "" && a.source() != leader:
		return fmt.Sprintf("%s is not the leader, %s is", labelOf(c, a.source()), label)
	}
	return ""
}

// labelOf is the name of the member with this ID, or the ID if the list does not have it.
func labelOf(c *world.Cluster, id string) string {
	if m := c.Member(id); m != nil {
		return c.UniqueLabel(*m)
	}
	return id
}

func planMoveLeader(p engine.Planning, a MoveLeaderArgs, s leaderState) (engine.Planned, MoveLeaderResults) {
	c := &p.World.Cluster
	if !p.Observed {
		s.Leader = c.Leader
	}
	if !c.Known || s.Leader == "" || p.Unknown["from"] || p.Unknown["to"] {
		return engine.Planned{
			Needed: true, Summary: "leadership moves to another voter, if needed",
			Unknown: []string{"changed", "from", "to", "stall"},
		}, MoveLeaderResults{}
	}
	leader := labelOf(c, s.Leader)
	if why := a.whyNoMove(c, s.Leader); why != "" {
		return engine.Planned{Summary: why}, MoveLeaderResults{From: leader, To: leader, Stall: formatElapsed(0)}
	}
	r := MoveLeaderResults{Changed: true, From: leader}
	planned := engine.Planned{Needed: true, Unknown: []string{"stall"}, Action: engine.Action{Do: "move the leadership away from", Whom: leader}}
	if a.target() == "" {
		planned.Summary = fmt.Sprintf("leadership moves from %s to the most up-to-date voter", leader)
		planned.Unknown = append(planned.Unknown, "to")
	} else {
		r.To = labelOf(c, a.target())
		planned.Summary = fmt.Sprintf("leadership moves from %s to %s", leader, r.To)
	}
	return planned, r
}

// surveyLeader surveys the cluster. It is an error if there is no leader at this moment, or if a
// member that serves does not know it yet.
func surveyLeader(ctx context.Context, a *etcdclient.Cluster) (world.Cluster, error) {
	c := a.Survey(ctx)
	switch {
	case !c.Known:
		return c, etcdclient.UnheardError(c)
	case c.Member(c.Leader) == nil:
		return c, errors.New("the cluster has no leader at this moment")
	}
	for _, m := range c.Members {
		if m.Health == world.Healthy && m.Leader != c.Leader {
			return c, fmt.Errorf("%s does not know yet that %s is the leader", c.UniqueLabel(m), labelOf(&c, c.Leader))
		}
	}
	return c, nil
}

// applyMoveLeader sends the request to the present leader, until the leadership is where it
// should be. To send it again does no harm.
func applyMoveLeader(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a MoveLeaderArgs, _ leaderState) (MoveLeaderResults, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := MoveLeaderResults{Stall: formatElapsed(0)}
	first := "" // ID of the first leader
	var watch *writeWatch
	acc.RecallSurvey() // the guard's
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		c, err := surveyLeader(ctx, acc)
		if err != nil {
			return false, err
		}
		leader := *c.Member(c.Leader)
		if first == "" {
			first, r.From = leader.ID, c.UniqueLabel(leader)
		}
		if a.whyNoMove(&c, leader.ID) != "" || (a.target() == "" && leader.ID != first) {
			r.Changed, r.To = leader.ID != first, c.UniqueLabel(leader)
			return true, nil
		}
		next := c.NextLeader()
		if a.target() != "" {
			next = c.Member(a.target())
		}
		if next == nil {
			return false, engine.Definite(etcdclient.StopPolling("no other voter can take over the leadership from %s", r.From))
		}
		if watch == nil {
			watch = watchWrites(ctx, acc, otherVoters(c, ""))
		}
		if err := sendMoveLeader(ctx, acc, leader, *next); err != nil {
			if etcdclient.ClassifyError(err) == etcdclient.OutcomeRefused {
				return false, engine.Definite(etcdclient.StopPolling("%s", rpctypes.ErrorDesc(err)))
			}
			h.Say("%s has not taken over the leadership yet (%s); trying again", next.Label(), rpctypes.ErrorDesc(err))
			return false, fmt.Errorf("%s did not take over the leadership from %s: %w", next.Label(), leader.Label(), err)
		}
		lastMove.Set(h.Look, "", time.Now())
		r.Changed, r.To = true, c.UniqueLabel(*next)
		return true, nil
	})
	if err == nil && watch != nil {
		r.Stall = formatElapsed(watch.stop())
	}
	return r, err
}

// moveTimeout limits one request to move the leadership. The leader itself gives up after
// its election timeout, but answers nothing then.
const moveTimeout = 3 * time.Second

// sendMoveLeader asks the leader to give the leadership to another member, and waits until
// that leads. Both are from a survey made just before.
func sendMoveLeader(ctx context.Context, a *etcdclient.Cluster, leader, next world.Member) error {
	id, err := memberlist.ParseID(next.ID)
	if err != nil {
		return err
	}
	endpoint := a.EndpointOf(ctx, leader)
	if endpoint == "" {
		return &etcdclient.DialError{Err: fmt.Errorf("the leader %s does not answer", leader.Label())}
	}
	ctx, cancel := context.WithTimeout(ctx, moveTimeout+a.Elections.Longer())
	defer cancel()
	leads := make(chan bool, 1)
	go func() {
		leads <- awaitLeadership(ctx, a, next)
		cancel()
	}()
	err = a.SendChange(ctx, endpoint, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MoveLeader(ctx, id)
		return err
	})
	if err == nil {
		return nil
	}
	cancel()
	if <-leads {
		return nil
	}
	return err
}

// leadershipPause is the pause between two questions to a member that is about to lead, which
// takes it some milliseconds.
const leadershipPause = 5 * time.Millisecond

// awaitLeadership asks a member until it says that it leads, or ctx ends. The old leader looks
// only once every heartbeat interval, of 100 ms or more, whether it may answer.
func awaitLeadership(ctx context.Context, a *etcdclient.Cluster, m world.Member) bool {
	for m.Endpoint != "" && engine.Sleep(ctx, leadershipPause) {
		status, err := a.ReadStatus(ctx, m.Endpoint)
		if err == nil && memberlist.HexID(status.Header.MemberId) == m.ID && memberlist.HexID(status.Leader) == m.ID {
			return true
		}
	}
	return false
}

// settleMoveLeader waits until leadership has moved, or until the request that was sent can
// no longer cause it.
func settleMoveLeader(ctx context.Context, acc *etcdclient.Cluster, a MoveLeaderArgs, s leaderState, settle time.Duration) (engine.Settlement, MoveLeaderResults, error) {
	deadline := time.Now().Add(settle)
	found, r := engine.NotDone, MoveLeaderResults{}
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		late := time.Now().After(deadline.Add(acc.Elections.Longer()))
		c, err := surveyLeader(ctx, acc)
		if err != nil {
			return false, err
		}
		if a.whyNoMove(&c, c.Leader) != "" || (a.source()+a.target() == "" && c.Leader != s.Leader) {
			found, r = engine.Done, MoveLeaderResults{Changed: c.Leader != s.Leader, From: labelOf(&c, s.Leader), To: labelOf(&c, c.Leader)}
			return true, nil
		}
		return late, nil
	})
	return found, r, err
}

// verifyMoveLeader waits until all members that serve know the same leader, and it is the
// right one. If nothing had to move, the survey that showed it was enough.
func verifyMoveLeader(ctx context.Context, acc *etcdclient.Cluster, a MoveLeaderArgs, r MoveLeaderResults) (bool, error) {
	if !r.Changed {
		return true, nil
	}
	c, err := surveyLeader(ctx, acc)
	if err != nil {
		return false, err
	}
	leader := labelOf(&c, c.Leader)
	missedTarget := a.target() != "" && a.target() != c.Leader
	hasNotMoved := a.target() == "" && leader == r.From
	if missedTarget || hasNotMoved {
		return false, fmt.Errorf("%s is the leader", leader)
	}
	return true, nil
}
