package etcd2

import (
	"cmp"
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func memberUpdateType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[updateArgs, v2client.Listing, updateResults]{
		Name: "etcd2_member_update", Purpose: engine.UpdatesMember,
		Doc: "Changes the peer URLs of a member in the member list, over the v2 API. The URLs at which it listens do not change. " +
			"After a forced new cluster, the member may be listed with http://localhost:2380, where joining members cannot reach it.",
		Effect:   engine.Change,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  changeTimeout,
		Surveyed: true,
		Check: func(a updateArgs) error {
			_, err := memberlist.ParseID(a.ID)
			return cmp.Or(err, memberlist.CheckPeerURLs(a.PeerURLs), a.Check())
		},
		Observe: connect.Observe(accessFor, observeList[updateArgs]),
		Plan: func(p engine.Planning, a updateArgs, s v2client.Listing) (engine.Planned, updateResults) {
			return s.PlanUpdate(p, a.update())
		},
		Guard: func(_ string, a updateArgs, _ v2client.Listing, w *world.World) world.Verdict {
			return w.Cluster.MayUpdate(memberlist.CanonicalID(a.ID), a.PeerURLs)
		},
		Apply: connect.Apply(accessFor, func(ctx context.Context, h engine.Hands, acc *v2client.Cluster, a updateArgs, s v2client.Listing) (updateResults, error) {
			if s.Has(a.update()) && s.Linear {
				return s.Updated(a.update(), false), nil
			}
			put := v2client.NewUpdate(memberlist.CanonicalID(a.ID), a.PeerURLs)
			_, err := acc.SendUntilTaken(ctx, s, put, settle, func(now v2client.Listing) bool { return now.Has(a.update()) })
			return s.Updated(a.update(), true), err
		}),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(accessFor, func(ctx context.Context, acc *v2client.Cluster, a updateArgs, s v2client.Listing) (engine.Settlement, updateResults, error) {
			_, last, err := acc.WatchList(ctx, s, settle, func(now v2client.Listing) bool { return now.Has(a.update()) })
			return s.SettleUpdate(a.update(), last.List), s.Updated(a.update(), true), err
		}),
		Verify: connect.Verify(accessFor, func(ctx context.Context, acc *v2client.Cluster, a updateArgs, _ updateResults) (bool, error) {
			list, err := acc.ReadList(ctx)
			if err == nil {
				err = list.Require(a.update())
			}
			return err == nil && list.Linear, err
		}),
		Advance: func(_, _ string, a updateArgs, _ updateResults, w *world.World) {
			w.Cluster.SetPeerURLs(memberlist.CanonicalID(a.ID), a.PeerURLs)
		},
	})
}

// updateArgs is the arguments of etcd2_member_update.
type updateArgs struct {
	ID       string   `play:"id,required,member" doc:"The member's ID, hex."`
	PeerURLs []string `play:"peer_urls,required,url" doc:"The new peer URLs of the member in the member list."`
	v2client.Reach
}

func (a updateArgs) update() memberlist.Update {
	return memberlist.Update{ID: memberlist.CanonicalID(a.ID), PeerURLs: a.PeerURLs}
}

type updateResults = memberlist.UpdateResults
