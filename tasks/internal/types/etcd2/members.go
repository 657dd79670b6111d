package etcd2

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func membersType() *engine.Type {
	return engine.Define(engine.Spec[membersArgs, v2client.Listing, membersResults]{
		Name: "etcd2_members",
		Doc: "Reads the member list over the v2 API: the list that a quorum agrees on or, without a quorum, one member's local copy. " +
			"If no client port answers, because members wait for a quorum, the task asks their peer ports.",
		Effect:    engine.Read,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.02},
		Retryable: true,
		Check:     func(a membersArgs) error { return a.Check() },
		Observe: connect.Observe(accessFor, func(ctx context.Context, acc *v2client.Cluster, a membersArgs) (v2client.Listing, error) {
			list, err := acc.ReadList(ctx)
			if err != nil {
				return acc.ReadListFromPeers(ctx, err)
			}
			acc.MarkLearners(ctx, &list)
			return list, nil
		}),
		Report: func(_ membersArgs, s v2client.Listing) membersResults { return reportMembers(s) },
		Plan: func(p engine.Planning, _ membersArgs, s v2client.Listing) (engine.Planned, membersResults) {
			c, note, r := p.World.Cluster, "", newMembersResults(p.World.Cluster, s.Linear)
			if p.Observed {
				c, r = s.Cluster(p.Cluster), reportMembers(s)
				if !s.Linear {
					note = " (no quorum; one member's local list)"
				}
			}
			if !c.Known {
				return engine.Planned{}, membersResults{}
			}
			return engine.Planned{Summary: memberlist.DescribeMembers(c.Members) + note}, r
		},
		Model: func(_ string, _ membersArgs, w *world.World) (membersResults, []string, bool) {
			b := w.Cluster.Budget()
			r := newMembersResults(w.Cluster, b.Healthy >= b.Quorum)
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.ID == "" }) {
				return r, []string{"members", "index"}, w.Cluster.Known
			}
			return r, []string{"index"}, w.Cluster.Known
		},
	})
}

// membersArgs is the arguments of etcd2_members.
type membersArgs struct {
	v2client.Reach
}

// membersResults is the results of etcd2_members.
type membersResults struct {
	ClusterID      string           `play:"cluster_id" doc:"The cluster's ID, hex."`
	Agreed         bool             `play:"agreed" doc:"Whether a quorum agrees on the list. If not, it is one member's local copy."`
	Count          int              `play:"count" doc:"The number of members."`
	Index          int64            `play:"index" doc:"The index of the v2 store (X-Etcd-Index) of the member that gave the list. It grows with each write."`
	InitialCluster string           `play:"initial_cluster" doc:"All members in the form of --initial-cluster, sorted by name."`
	Members        []examine.Member `play:"members" doc:"Sorted by name, then by ID. IDs are hex without leading zeros."`
}

func reportMembers(l v2client.Listing) membersResults {
	r := newMembersResults(l.Cluster(engine.Cluster{}), l.Linear)
	r.Index = int64(l.Index)
	return r
}

func newMembersResults(c world.Cluster, agreed bool) membersResults {
	return membersResults{
		ClusterID: c.ID, Agreed: agreed, Count: len(c.Members),
		InitialCluster: world.InitialCluster(c.Members), Members: examine.MembersForPlaybooks(c.Members),
	}
}
