package cluster

import (
	"cmp"
	"context"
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

func memberRemoveType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[RemoveArgs, etcdclient.Listing, RemoveResults]{
		Name: removeType, Purpose: engine.RemovesMember,
		DeedOf: func(a RemoveArgs, _ map[string]bool) engine.Deed {
			return engine.Deed{EvenIfHealthy: plans.ValueOr(a.EvenIfHealthy, false)}
		},
		Doc:      "Removes a member from the cluster permanently: etcd never uses its ID again, and its data can no longer join. Does nothing if it is already removed.",
		Effect:   engine.Destroy,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  etcdclient.ChangeTimeout,
		Surveyed: true,
		Check: func(a RemoveArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, a.CheckAPI())
		},
		Observe:  connect.Observe(newRemovalAccess, observeList[RemoveArgs]),
		Plan:     plans.Saying("remove a member", planRemove),
		Precheck: etcdclient.PrecheckRoot[RemoveArgs],
		Loses:    findLossOfRemoval,
		Guard:    guardRemove,
		Apply:    connect.Apply(newRemovalAccess, applyRemove),
		Longer:   etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a RemoveArgs, _ etcdclient.Listing) (engine.Settlement, RemoveResults, error) {
			id := memberlist.CanonicalID(a.ID)
			gone, last, err := acc.WatchList(ctx, settle, func(now etcdclient.Listing) bool { return now.Find(id) == nil })
			if err != nil || !gone {
				return engine.NotDone, RemoveResults{}, err
			}
			return engine.Done, RemoveResults{ID: id, Count: len(last.Members)}, persistRemoval(ctx, acc, last.CountVoters())
		}),
		Verify: connect.Verify(etcdclient.For, verifyRemove),
		Advance: func(_, _ string, a RemoveArgs, _ RemoveResults, w *world.World) {
			w.RemoveMember(memberlist.CanonicalID(a.ID))
		},
	})
}

// removeType is also the remedy in errors of an addition.
const removeType = "etcd_member_remove"

// RemoveArgs is the arguments of etcd_member_remove.
type RemoveArgs struct {
	ID            string `play:"id,required,member" doc:"The member's ID, hex. A name is not accepted, because it can belong to another member by now."`
	EvenIfHealthy *bool  `play:"even_if_healthy" default:"false" doc:"Allow removing a healthy voter. By default that is refused, because it may be the wrong member."`
	etcdclient.Reach
}

// RemoveResults is the results of etcd_member_remove.
type RemoveResults struct {
	ID    string `play:"id" doc:"As given, hex without leading zeros."`
	Count int    `play:"count" doc:"The number of remaining members, including learners."`
}

func planRemove(p engine.Planning, a RemoveArgs, s etcdclient.Listing) (engine.Planned, RemoveResults) {
	id := memberlist.CanonicalID(a.ID)
	planned, left := s.PlanRemove(p, id)
	return planned, RemoveResults{ID: id, Count: left}
}

func guardRemove(_ string, a RemoveArgs, _ etcdclient.Listing, w *world.World) world.Verdict {
	id, consent := memberlist.CanonicalID(a.ID), a.EvenIfHealthy != nil && *a.EvenIfHealthy
	v := w.Cluster.MayRemove(id, consent)
	if m := w.Cluster.Member(id); m != nil && m.Refused && !m.Learner && !consent {
		v.Checks = append(v.Checks, world.Check{
			ID: "Q7", Text: m.Label() + " may be healthy: it answers, but refuses the certificate or credentials",
			Help: "fix the certificate or credentials, or set even_if_healthy to remove the member anyway",
		})
	}
	return v
}

func applyRemove(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a RemoveArgs, s etcdclient.Listing) (RemoveResults, error) {
	id, err := memberlist.ParseID(a.ID)
	if err != nil {
		return RemoveResults{}, engine.Definite(err)
	}
	r := RemoveResults{ID: memberlist.HexID(id)}
	voters := s.CountVoters()
	if m := s.Find(r.ID); m != nil {
		if !m.Learner {
			voters--
		}
		if err := awaitCalm(ctx, acc, h, world.Member{ID: m.ID, ClientURLs: m.ClientURLs}); err != nil {
			return RemoveResults{}, engine.Definite(err)
		}
	}
	send := func(ctx context.Context, c *clientv3.Client) error {
		resp, err := c.MemberRemove(ctx, id)
		if err == nil {
			r.Count = len(resp.Members)
		}
		return err
	}
	err = acc.SendUntilTaken(ctx, s, send, func(ctx context.Context, o etcdclient.Outcome, err error) (bool, error) {
		if o == etcdclient.OutcomeUnknown {
			return false, etcdclient.StopPolling("the answer to the removal was lost: %w", err)
		}
		if l, listErr := acc.ReadAgreedList(ctx); listErr == nil && l.Find(r.ID) == nil {
			r.Count = len(l.Members)
			return true, nil
		}
		return false, etcdclient.StopPolling("%s", rpctypes.ErrorDesc(err))
	})
	if err != nil {
		return r, err
	}
	return r, persistRemoval(ctx, acc, voters)
}

// persistRemoval makes the voters that are left store that a removal is committed, if their quorum
// can have become smaller by it. etcd writes that to disk only with the next entry of its log. After a power
// cut before that, they count the removed member again: the last of two never gets a quorum.
// A request for the alarms is such an entry, and changes nothing.
func persistRemoval(ctx context.Context, a *etcdclient.Cluster, voters int) error {
	if voters%2 == 0 {
		return nil
	}
	a.Leader = nil // it may be the removed member
	return engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		err := a.SendChange(ctx, "", func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.AlarmList(ctx)
			return err
		})
		if err != nil {
			return false, fmt.Errorf("the member is removed, but the other members have not saved the removal yet: %w", err)
		}
		return true, nil
	})
}

// verifyRemove waits until a quorum agrees that the member is removed. If it was the
// leader, that takes an election.
func verifyRemove(ctx context.Context, acc *etcdclient.Cluster, a RemoveArgs, r RemoveResults) (bool, error) {
	list, err := acc.ReadAgreedList(ctx)
	if err != nil {
		return false, err
	}
	if list.Find(r.ID) != nil {
		return false, fmt.Errorf("member %s is still in the list", r.ID)
	}
	return true, nil
}

// newRemovalAccess is New for a task that removes a member, which is then asked
// only if no other member answers.
func newRemovalAccess(l engine.Look, a RemoveArgs) (*etcdclient.Cluster, error) {
	acc, err := etcdclient.New(l, a.Reach)
	if err == nil {
		acc.Leaving = memberlist.CanonicalID(a.ID)
	}
	return acc, err
}
