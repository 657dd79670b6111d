package etcd2

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func memberAddType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[addArgs, addState, memberlist.AddResults]{
		Name: "etcd2_member_add", Purpose: engine.AddsMember,
		DeedOf: func(a addArgs, unknown map[string]bool) engine.Deed {
			return engine.Deed{Member: a.Name, IsVague: unknown["name"] || unknown["peer_urls"]}
		},
		Doc: "Adds a member that has not been started yet, over the v2 API. The member is a voter at once. " +
			"The task recognizes it by its peer URLs, also when etcd's answer was lost. " +
			"It is refused while force-new-cluster is still set on a host of the cluster, because the next start there would remove the new member.",
		Effect:   engine.Change,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  changeTimeout,
		Surveyed: true,
		Check:    checkAdd,
		Observe: connect.Observe(accessFor, func(ctx context.Context, acc *v2client.Cluster, a addArgs) (addState, error) {
			list, err := acc.ReadList(ctx)
			if err != nil {
				return addState{}, err
			}
			return addState{list, readForceSettings(ctx, acc.Look, list, a.PeerURLs)}, nil
		}),
		Plan: plans.Saying("add a member", planAdd),
		Precheck: func(ctx context.Context, l engine.Look, a addArgs, _ *world.World) error {
			return route.CheckAddition(ctx, l, a.PeerURLs)
		},
		Guard: func(_ string, a addArgs, s addState, w *world.World) world.Verdict {
			v := w.Cluster.MayAdd(a.addition())
			v.Checks = append(v.Checks, checkUnforced(s.Force, &w.Cluster, a.PeerURLs))
			return v
		},
		Apply: connect.Apply(accessFor, func(ctx context.Context, h engine.Hands, acc *v2client.Cluster, a addArgs, s addState) (memberlist.AddResults, error) {
			return applyAdd(ctx, h, acc, a, s.Listing, settle)
		}),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(accessFor, func(ctx context.Context, acc *v2client.Cluster, a addArgs, s addState) (engine.Settlement, memberlist.AddResults, error) {
			return s.SettleAdd(acc.Look.Cluster, a.addition(), func(arrived func(memberlist.List[v2client.Listed]) bool) (memberlist.List[v2client.Listed], error) {
				_, last, err := acc.WatchList(ctx, s.Listing, settle, func(now v2client.Listing) bool { return arrived(now.List) })
				return last.List, err
			})
		}),
		Verify: connect.Verify(accessFor, verifyAdd),
		Advance: func(_, address string, a addArgs, r memberlist.AddResults, w *world.World) {
			memberlist.AdvanceAdd(address, a.addition(), r, w)
		},
	})
}

// addArgs is the arguments of etcd2_member_add.
type addArgs struct {
	Name          string   `play:"name,required" doc:"The name of the new member; its --name has to be the same."`
	PeerURLs      []string `play:"peer_urls,required,url" doc:"Its peer URLs; its --initial-advertise-peer-urls has to be the same."`
	AllowDowntime bool     `play:"allow_downtime" default:"false" doc:"Allow adding a second member to a one-member cluster. Until the new member runs, nothing can be written, and the addition cannot be undone."`
	v2client.Reach
}

func (a addArgs) addition() world.Addition {
	return world.Addition{Name: a.Name, PeerURLs: a.PeerURLs, Downtime: a.AllowDowntime}
}

// addState is the member list before the change, and for each host whether its next
// start of etcd would force a new cluster. The journal keeps it.
type addState struct {
	v2client.Listing
	Force map[string]forceSetting
}

func checkAdd(a addArgs) error {
	return cmp.Or(memberlist.CheckName(a.Name), memberlist.CheckPeerURLs(a.PeerURLs), a.Check())
}

func planAdd(p engine.Planning, a addArgs, _ addState) (engine.Planned, memberlist.AddResults) {
	planned, r := memberlist.PlanAdd(p, a.addition())
	c := p.World.Cluster
	if !c.Known {
		planned.Summary = "adds a member"
		return planned, r
	}
	n := c.Budget().Voters
	planned.Summary = memberlist.DescribeQuorum(n, n+1)
	if n == 1 {
		planned.Summary += "; no writes until the new member runs"
	}
	return planned, r
}

func applyAdd(ctx context.Context, h engine.Hands, acc *v2client.Cluster, a addArgs, s v2client.Listing, settle time.Duration) (memberlist.AddResults, error) {
	if err := s.CheckFree(a.PeerURLs, removeType); err != nil {
		return memberlist.AddResults{}, engine.Definite(err)
	}
	post := v2client.NewAddition(a.PeerURLs)
	l, err := acc.SendUntilTaken(ctx, s, post, settle, func(now v2client.Listing) bool { return now.FindAdded(s.List, a.addition()) != nil })
	if err != nil {
		return memberlist.AddResults{}, err
	}
	return l.ResultsOfAdd(h.Cluster, s.List, a.addition())
}

// verifyAdd waits until the member is in the list, and checks that the configuration
// in the results lets it join. After the addition of a second member there is no
// quorum until that member runs, so the list that the first one remembers is enough.
func verifyAdd(ctx context.Context, acc *v2client.Cluster, a addArgs, r memberlist.AddResults) (bool, error) {
	list, err := acc.ReadList(ctx)
	if err != nil {
		return false, err
	}
	if list.Find(r.ID) == nil {
		return false, fmt.Errorf("member %s is not in the list", r.ID)
	}
	if !list.Linear && len(list.Members) != 2 {
		return false, fmt.Errorf("no quorum agrees on the member list; %s only has its local copy", list.Endpoint)
	}
	return true, list.CheckJoin(acc.Look.Cluster, r)
}
