package cluster

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func memberAddType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[AddArgs, etcdclient.Listing, memberlist.AddResults]{
		Name: "etcd_member_add", Purpose: engine.AddsMember,
		DeedOf: func(a AddArgs, unknown map[string]bool) engine.Deed {
			return engine.Deed{Member: a.Name, IsVague: unknown["name"] || unknown["peer_urls"] || unknown["learner"]}
		},
		Doc: "Adds a member that has not been started yet. The task recognizes the member by its peer URLs, also when etcd's answer was lost. " +
			"It never takes over a member that was in the list before.",
		Effect:   engine.Change,
		Where:    engine.Controller,
		Usual:    engine.Usual{Seconds: 0.08},
		Timeout:  etcdclient.ChangeTimeout,
		Surveyed: true,
		Check:    checkAdd,
		Observe:  connect.Observe(etcdclient.For, observeList[AddArgs]),
		Plan:     plans.Saying("add a member", planAdd),
		Precheck: func(ctx context.Context, l engine.Look, a AddArgs, w *world.World) error {
			if err := route.CheckAddition(ctx, l, a.PeerURLs); err != nil {
				return err
			}
			return precheckAdd(ctx, l, a, w)
		},
		Guard: func(_ string, a AddArgs, _ etcdclient.Listing, w *world.World) world.Verdict {
			return w.Cluster.MayAdd(a.addition())
		},
		Apply:  connect.Apply(etcdclient.For, applyAdd),
		Longer: etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a AddArgs, s etcdclient.Listing) (engine.Settlement, memberlist.AddResults, error) {
			return s.SettleAdd(acc.Look.Cluster, a.addition(), func(arrived func(etcdclient.Listing) bool) (etcdclient.Listing, error) {
				_, last, err := acc.WatchList(ctx, settle, arrived)
				return last, err
			})
		}),
		Verify: connect.Verify(etcdclient.For, verifyAdd),
		Advance: func(_, address string, a AddArgs, r memberlist.AddResults, w *world.World) {
			memberlist.AdvanceAdd(address, a.addition(), r, w)
		},
	})
}

// AddArgs is the arguments of etcd_member_add.
type AddArgs struct {
	Name     string   `play:"name,required" doc:"The name of the new member; its --name has to be the same."`
	PeerURLs []string `play:"peer_urls,required,url" doc:"Its peer URLs; its --initial-advertise-peer-urls has to be the same."`
	Learner  *bool    `play:"learner" default:"true" doc:"Add it as a learner, without a vote. etcd_member_promote makes it a voter once it has caught up."`
	etcdclient.Reach
}

func (a AddArgs) addition() world.Addition {
	return world.Addition{Name: a.Name, PeerURLs: a.PeerURLs, Learner: a.Learner == nil || *a.Learner}
}

func checkAdd(a AddArgs) error {
	return cmp.Or(memberlist.CheckName(a.Name), memberlist.CheckPeerURLs(a.PeerURLs), a.CheckAPI())
}

func planAdd(p engine.Planning, a AddArgs, _ etcdclient.Listing) (engine.Planned, memberlist.AddResults) {
	planned, r := memberlist.PlanAdd(p, a.addition())
	if !p.World.Cluster.Known {
		return planned, r
	}
	n := p.World.Cluster.Budget().Voters
	switch {
	case p.Unknown["learner"]:
		planned.Summary = fmt.Sprintf("members %d, and one more", n)
	case a.addition().Learner:
		planned.Summary = fmt.Sprintf("members %d, and a learner without a vote; quorum stays %d", n, world.Quorum(n))
	default:
		planned.Summary = memberlist.DescribeQuorum(n, n+1)
	}
	return planned, r
}

func applyAdd(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a AddArgs, s etcdclient.Listing) (memberlist.AddResults, error) {
	if err := s.CheckFree(a.PeerURLs, removeType); err != nil {
		return memberlist.AddResults{}, engine.Definite(err)
	}
	if err := checkSource(ctx, h, acc, a); err != nil {
		return memberlist.AddResults{}, engine.Definite(err)
	}
	var added etcdclient.Listing
	send := func(ctx context.Context, c *clientv3.Client) error {
		add := c.MemberAdd
		if a.addition().Learner {
			add = c.MemberAddAsLearner
		}
		resp, err := add(ctx, a.PeerURLs)
		if err == nil {
			added = etcdclient.Listing{Members: etcdclient.ListedFrom(resp.Members)}
		}
		return err
	}
	err := acc.SendUntilTaken(ctx, s, send, func(ctx context.Context, o etcdclient.Outcome, err error) (bool, error) {
		if o == etcdclient.OutcomeUnknown {
			return false, etcdclient.StopPolling("the answer to the addition was lost: %w", err)
		}
		// An earlier request of this task may have succeeded, and this one is refused for it.
		l, listErr := acc.ReadAgreedList(ctx)
		if m := l.FindAdded(s, a.addition()); listErr == nil && m != nil {
			added = l
			return true, nil
		}
		if rpctypes.ErrorDesc(err) == rpctypes.ErrorDesc(rpctypes.ErrMemberNotFound) {
			// etcd computes the ID from the peer URLs and the current second, and never
			// uses the ID of a removed member again.
			h.Say("a member with these peer URLs was removed a moment ago; trying again in the next second, when etcd assigns a different ID")
			return false, err
		}
		return false, etcdclient.StopPolling("%s", describeRefusal(err, l, a))
	})
	if err != nil {
		return memberlist.AddResults{}, err
	}
	return added.ResultsOfAdd(h.Cluster, s, a.addition())
}

// describeRefusal is etcd's refusal, with the member that causes it and the remedy.
func describeRefusal(err error, l etcdclient.Listing, a AddArgs) string {
	text := rpctypes.ErrorDesc(err)
	for _, m := range l.Members {
		exact, _ := l.FindByPeerURLs(a.PeerURLs)
		switch {
		case strings.Contains(text, "Peer URLs already exists") && exact != nil:
			return fmt.Sprintf("member %s had these peer URLs before this task; if it is dead, remove it first", exact.ID)
		case strings.Contains(text, "not enough started members") && m.Name == "":
			return fmt.Sprintf("etcd refuses because member %s was added but not started; start it, or remove it first", m.ID)
		case strings.Contains(text, "too many learner") && m.Learner:
			return fmt.Sprintf("etcd refuses because member %s is already a learner; promote or remove it first", m.ID)
		}
	}
	return text
}

// verifyAdd waits until the list that a quorum agrees on has the member, and checks
// that the configuration in the results lets it join.
func verifyAdd(ctx context.Context, acc *etcdclient.Cluster, a AddArgs, r memberlist.AddResults) (bool, error) {
	list, err := acc.ReadAgreedList(ctx)
	if err != nil {
		return false, err
	}
	if list.Find(r.ID) == nil {
		return false, fmt.Errorf("member %s is not in the list", r.ID)
	}
	return true, list.CheckJoin(acc.Look.Cluster, r)
}
