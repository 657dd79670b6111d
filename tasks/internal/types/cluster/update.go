package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func memberUpdateType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[updateArgs, etcdclient.Listing, memberlist.UpdateResults]{
		Name:      "etcd_member_update",
		Purpose:   engine.UpdatesMember,
		Doc:       "Changes the peer URLs of a member in the member list. The URLs at which it listens do not change.",
		Effect:    engine.Change,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.08},
		Retryable: true,
		Timeout:   etcdclient.ChangeTimeout,
		Surveyed:  true,
		Check: func(a updateArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, memberlist.CheckPeerURLs(a.PeerURLs), a.CheckAPI())
		},
		Observe: connect.Observe(etcdclient.For, observeList[updateArgs]),
		Plan: func(p engine.Planning, a updateArgs, s etcdclient.Listing) (engine.Planned, memberlist.UpdateResults) {
			return s.PlanUpdate(p, a.update())
		},
		Precheck: func(ctx context.Context, l engine.Look, a updateArgs, w *world.World) error {
			if !w.Cluster.Known {
				return nil // no member can be asked before the plan has started one
			}
			return etcdclient.PrecheckRoot(ctx, l, a, w)
		},
		Guard:  guardUpdate,
		Apply:  connect.Apply(etcdclient.For, applyUpdate),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a updateArgs, s etcdclient.Listing) (engine.Settlement, memberlist.UpdateResults, error) {
			_, last, err := acc.WatchList(ctx, settle, func(now etcdclient.Listing) bool { return now.Has(a.update()) })
			return s.SettleUpdate(a.update(), last), s.Updated(a.update(), true), err
		}),
		Verify: connect.Verify(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a updateArgs, _ memberlist.UpdateResults) (bool, error) {
			list, err := acc.ReadAgreedList(ctx)
			if err == nil {
				err = list.Require(a.update())
			}
			return err == nil, err
		}),
		Advance: func(_, _ string, a updateArgs, _ memberlist.UpdateResults, w *world.World) {
			w.Cluster.SetPeerURLs(memberlist.CanonicalID(a.ID), a.PeerURLs)
		},
	})
}

type updateArgs struct {
	ID       string   `play:"id,required,member" doc:"The member's ID, hex."`
	PeerURLs []string `play:"peer_urls,required,url" doc:"The new peer URLs of the member in the member list."`
	Moved    bool     `play:"moved" default:"false" doc:"The member has been given these URLs to listen at, so its peers cannot reach it at the old ones. The update then risks nothing: it is allowed even if the quorum needs the member, or another change is unfinished."`
	etcdclient.Reach
}

func (a updateArgs) update() memberlist.Update {
	return memberlist.Update{ID: memberlist.CanonicalID(a.ID), PeerURLs: a.PeerURLs}
}

func guardUpdate(_ string, a updateArgs, s etcdclient.Listing, w *world.World) world.Verdict {
	id := memberlist.CanonicalID(a.ID)
	if !a.Moved {
		return w.Cluster.MayUpdate(id, a.PeerURLs)
	}
	if s.ClusterID == "" && (!w.Cluster.Known || w.Cluster.Budget().LacksQuorum()) {
		return world.Verdict{} // a plan cannot know whether the members find each other after their move
	}
	moved := w.Clone().Cluster
	moved.SetPeerURLs(id, a.PeerURLs) // after a move of all hosts, the inventory has none of the old URLs (Q0)
	v := moved.MayUpdate(id, a.PeerURLs)
	v.Checks = slices.DeleteFunc(v.Checks, func(q world.Check) bool { return q.ID == "Q2" || q.ID == "Q8" })
	if m := w.Cluster.Find(id); m != nil && m.Learner { // some versions would call it a voter, wherever it listens
		unmoved := w.Cluster.MayUpdate(id, a.PeerURLs)
		v.Checks = append(v.Checks, lists.Filter(unmoved.Checks, func(q world.Check) bool { return q.ID == "Q8" })...)
	}
	return v
}

func applyUpdate(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a updateArgs, s etcdclient.Listing) (memberlist.UpdateResults, error) {
	if s.Has(a.update()) && s.Linear {
		return s.Updated(a.update(), false), nil
	}
	id, err := memberlist.ParseID(a.ID)
	if err != nil {
		return memberlist.UpdateResults{}, engine.Definite(err)
	}
	send := func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberUpdate(ctx, id, a.PeerURLs)
		return err
	}
	// A second update to the same URLs is refused, since they exist. So the list decides.
	return s.Updated(a.update(), true), acc.SendUntilTaken(ctx, s, send, func(ctx context.Context, o etcdclient.Outcome, err error) (bool, error) {
		if l, listErr := acc.ReadAgreedList(ctx); listErr == nil && l.Has(a.update()) {
			return true, nil
		}
		if o == etcdclient.OutcomeUnknown {
			return false, etcdclient.StopPolling("the answer to the update was lost: %w", err)
		}
		return false, etcdclient.StopPolling("%s", rpctypes.ErrorDesc(err))
	})
}
