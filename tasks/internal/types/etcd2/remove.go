package etcd2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func memberRemoveType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[removeArgs, v2client.Listing, removeResults]{
		Name: removeType, Purpose: engine.RemovesMember,
		DeedOf: func(a removeArgs, _ map[string]bool) engine.Deed {
			return engine.Deed{EvenIfHealthy: a.EvenIfHealthy}
		},
		Doc: "Removes a member from the cluster permanently, over the v2 API: etcd never uses its ID again, and its data can no longer join. " +
			"Does nothing if it is already removed.",
		Effect:   engine.Destroy,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  changeTimeout,
		Surveyed: true,
		Check: func(a removeArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, a.Check())
		},
		Observe: connect.Observe(accessFor, observeList[removeArgs]),
		Plan:    plans.Saying("remove a member", planRemove),
		Guard: func(_ string, a removeArgs, _ v2client.Listing, w *world.World) world.Verdict {
			return w.Cluster.MayRemove(memberlist.CanonicalID(a.ID), a.EvenIfHealthy)
		},
		Apply: connect.Apply(accessFor, func(ctx context.Context, h engine.Hands, acc *v2client.Cluster, a removeArgs, s v2client.Listing) (removeResults, error) {
			id := memberlist.CanonicalID(a.ID)
			if s.Find(id) == nil && s.Linear {
				return removeResults{ID: id, Count: len(s.Members)}, nil
			}
			gone := func(now v2client.Listing) bool { return now.Find(id) == nil }
			l, err := acc.SendUntilTaken(ctx, s, v2client.NewRemoval(id), settle, gone)
			return removeResults{ID: id, Count: len(l.Members)}, err
		}),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(accessFor, func(ctx context.Context, acc *v2client.Cluster, a removeArgs, s v2client.Listing) (engine.Settlement, removeResults, error) {
			id := memberlist.CanonicalID(a.ID)
			gone, last, err := acc.WatchList(ctx, s, settle, func(now v2client.Listing) bool { return now.Find(id) == nil })
			return plans.Settlement(gone, false), removeResults{ID: id, Count: len(last.Members)}, err
		}),
		Verify: connect.Verify(accessFor, verifyRemove),
		Advance: func(_, _ string, a removeArgs, _ removeResults, w *world.World) {
			w.RemoveMember(memberlist.CanonicalID(a.ID))
		},
	})
}

// removeType is also the remedy in errors of an addition.
const removeType = "etcd2_member_remove"

// removeArgs is the arguments of etcd2_member_remove.
type removeArgs struct {
	ID            string `play:"id,required,member" doc:"The member's ID, hex. A name is not accepted, because it can belong to another member by now."`
	EvenIfHealthy bool   `play:"even_if_healthy" default:"false" doc:"Allow removing a healthy member. By default that is refused, because it may be the wrong member."`
	v2client.Reach
}

// removeResults is the results of etcd2_member_remove.
type removeResults struct {
	ID    string `play:"id" doc:"As given, hex without leading zeros."`
	Count int    `play:"count" doc:"The number of remaining members."`
}

func planRemove(p engine.Planning, a removeArgs, s v2client.Listing) (engine.Planned, removeResults) {
	id := memberlist.CanonicalID(a.ID)
	planned, left := s.PlanRemove(p, id)
	return planned, removeResults{ID: id, Count: left}
}

// verifyRemove waits until a quorum agrees that the member is removed. If it was the
// leader, that takes an election.
func verifyRemove(ctx context.Context, acc *v2client.Cluster, a removeArgs, r removeResults) (bool, error) {
	list, err := acc.ReadList(ctx)
	switch {
	case err != nil:
		return false, err
	case !list.Linear:
		return false, errors.New("no quorum agrees on the member list")
	case list.Find(r.ID) != nil:
		return false, fmt.Errorf("member %s is still in the list", r.ID)
	}
	return true, nil
}
