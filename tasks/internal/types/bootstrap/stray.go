package bootstrap

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
)

func strayType() *engine.Type {
	return engine.Define(engine.Spec[struct{}, strayResults, strayResults]{
		Name: "etcd_stray",
		Doc: "Finds out whether clients would lose anything if the etcd of a host were stopped that is not a member of the cluster. " +
			"It asks the process on that host.",
		Effect: engine.Read, Where: engine.OnHost, Retryable: true, Usual: engine.Usual{Seconds: 0.3},
		Observe: observeStray, Plan: planStray,
		Report: func(_ struct{}, r strayResults) strayResults { return r },
	})
}

type strayResults struct {
	InUse    bool     `play:"in_use" doc:"Whether it serves with a quorum and has keys, or this cannot be ruled out. If not, the other results are empty."`
	Replaced bool     `play:"replaced" doc:"Whether the members' hosts record that a restore or a recovery has replaced its cluster."`
	Members  []string `play:"members" doc:"The names of the members of its cluster; empty if it does not say."`
	Contents string   `play:"contents" doc:"What it holds, such as \"6 keys at revision 3\"."`
}

func observeStray(ctx context.Context, l engine.Look, _ struct{}) (r strayResults, err error) {
	own, err := askOwnEtcd(ctx, l)
	mayHaveV2Keys := own.v2Keys > 0 || (err != nil && own.Instance != nil)
	if err != nil && !mayHaveV2Keys {
		return r, err
	}
	switch {
	case !own.isActive:
	case own.Instance != nil && own.Keys >= 0:
		r.InUse = own.Keys > 0 || mayHaveV2Keys
	default:
		r.InUse = own.mayServe(ctx, l.Cluster.PeerURLs[l.Host.Name()])
	}
	if !r.InUse {
		return r, ctx.Err()
	}
	r.Contents = own.describeContents()
	if own.Instance != nil {
		r.Members = lists.Map(own.Members, func(m memberlist.Member) string { return world.Member{ID: m.ID, Name: m.Name}.Label() })
		r.Replaced = !own.HasDefaultIdentity() && wasReplaced(ctx, l, own.ID) // all clusters of packages have the same ID
	}
	return r, ctx.Err()
}

// mayServe is for an etcd whose keys were not counted. It is false only if that etcd answers, and serves no read.
func (own ownEtcd) mayServe(ctx context.Context, peerURLs []string) bool {
	answers := lists.MapParallel(own.asked, func(url string) examine.Stray {
		return examine.ExamineStray(ctx, own.look, engine.MemberSpec{ClientURLs: []string{url}, PeerURLs: peerURLs})
	})
	servesOrRefuses := slices.ContainsFunc(answers, func(s examine.Stray) bool { return s.Serves || s.Refused })
	hasAnswered := slices.ContainsFunc(answers, func(s examine.Stray) bool { return s.ClusterID != "" })
	return servesOrRefuses || !hasAnswered
}

// wasReplaced reports whether the restores that the members' hosts record lead from the cluster with this ID to the live one.
func wasReplaced(ctx context.Context, l engine.Look, id string) bool {
	live := etcdclient.Survey(ctx, l, l.Cluster.Endpoints)
	if !live.Known || l.At == nil {
		return false
	}
	serving := lists.Filter(live.Members, func(m world.Member) bool { return m.Host != "" && m.Health == world.Healthy })
	recorded := lists.MapParallel(serving, func(m world.Member) []provenance.Succession {
		host, err := l.At(ctx, m.Host)
		if err != nil {
			return nil
		}
		found, _ := provenance.ReadSuccessions(ctx, host, l.Cluster.On(m.Host).DataDir) // without them, the operator is asked
		return found
	})
	_, isProven := provenance.ExplainID(slices.Concat(recorded...), id, live.ID)
	return isProven
}

func planStray(p engine.Planning, _ struct{}, r strayResults) (engine.Planned, strayResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Summary: "whether etcd serves keys here"}, r
	case !r.InUse:
		return engine.Planned{Summary: "no quorum with keys serves here"}, r
	case len(r.Members) == 0:
		return engine.Planned{Summary: "etcd does not say what it serves", Evidence: true}, r
	}
	summary := "a cluster of " + prose.List(r.Members) + " serves " + r.Contents
	return engine.Planned{Summary: summary, Evidence: true, Unknown: []string{"contents"}}, r // its clients may go on writing
}
