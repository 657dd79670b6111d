package cluster

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

func membersType() *engine.Type {
	return engine.Define(engine.Spec[MembersArgs, membersState, MembersResults]{
		Name:      "etcd_members",
		Doc:       "Reads the member list that a quorum agrees on or, without a quorum, one member's local copy of the list.",
		Effect:    engine.Read,
		Where:     engine.Controller,
		Usual:     engine.Usual{Seconds: 0.02},
		Retryable: true,
		Check:     MembersArgs.CheckAPI,
		Observe: connect.Observe(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a MembersArgs) (membersState, error) {
			acc.RecallSurvey()
			if acc.Recent != nil {
				return membersState{acc.Recent.List.Cluster(acc.Look.Cluster), true}, nil
			}
			list, err := acc.ReadList(ctx)
			return membersState{list.Cluster(acc.Look.Cluster), list.Linear}, err
		}),
		Report: func(_ MembersArgs, s membersState) MembersResults { return newMembersResults(s.Cluster) },
		Plan: func(p engine.Planning, _ MembersArgs, s membersState) (engine.Planned, MembersResults) {
			c, note := p.World.Cluster, ""
			if p.Observed {
				c = s.Cluster
				if !s.Linear {
					note = " (no quorum; one member's local list)"
				}
			}
			if !c.Known {
				return engine.Planned{}, MembersResults{}
			}
			return engine.Planned{Summary: memberlist.DescribeMembers(c.Members) + note}, newMembersResults(c)
		},
		Model: func(_ string, _ MembersArgs, w *world.World) (MembersResults, []string, bool) {
			if slices.ContainsFunc(w.Cluster.Members, func(m world.Member) bool { return m.ID == "" }) {
				return newMembersResults(w.Cluster), []string{"members"}, w.Cluster.Known
			}
			return newMembersResults(w.Cluster), nil, w.Cluster.Known
		},
	})
}

// MembersArgs is the arguments of etcd_members.
type MembersArgs struct {
	etcdclient.Reach
}

// MembersResults is the results of etcd_members.
type MembersResults struct {
	Count          int              `play:"count" doc:"The number of members, including learners."`
	InitialCluster string           `play:"initial_cluster" doc:"All members in the form of --initial-cluster, sorted by name."`
	Members        []examine.Member `play:"members" doc:"Sorted by name, then by ID. IDs are hex without leading zeros."`
}

// membersState is what etcd_members observes.
type membersState struct {
	Cluster world.Cluster
	Linear  bool
}

func newMembersResults(c world.Cluster) MembersResults {
	return MembersResults{Count: len(c.Members), InitialCluster: world.InitialCluster(c.Members), Members: examine.MembersForPlaybooks(c.Members)}
}

// observeList reads the member list before a change.
func observeList[A any](ctx context.Context, acc *etcdclient.Cluster, _ A) (etcdclient.Listing, error) {
	return acc.ReadList(ctx)
}
