package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// madeUpPrefix begins the member IDs that a forecast makes up. They never reach a plan.
const madeUpPrefix = "fadedfacade0"

var madeUpID = lazyregexp.New(madeUpPrefix + `[0-9a-f]{4}`)

// makeUpIDs gives an ID to each member that has none, and returns the last one; "" if all had one.
func (f *forecast) makeUpIDs() (last string) {
	for i := range f.world.Cluster.Members {
		if m := &f.world.Cluster.Members[i]; m.ID == "" {
			f.madeUpIDs++
			m.ID = fmt.Sprintf("%s%04x", madeUpPrefix, f.madeUpIDs)
			last = m.ID
		}
	}
	return last
}

// withoutMadeUpIDs returns the arguments with each one unknown that contains a made-up ID.
func withoutMadeUpIDs(args cty.Value) cty.Value {
	attrs := evaluate.Attributes(args)
	for name, v := range attrs {
		if madeUpID.MatchString(v.GoString()) {
			attrs[name] = cty.DynamicVal
		}
	}
	return cty.ObjectVal(attrs)
}

func (f *forecast) listHealthyVoters() []world.Member {
	return lists.Filter(f.world.Cluster.Members, func(m world.Member) bool { return !m.Learner && m.Health == world.Healthy })
}

// assumeLeader lets a member win the election, if the leader is not known.
func (f *forecast) assumeLeader() {
	c, candidates := &f.world.Cluster, f.listHealthyVoters()
	if c.Leader != "" || len(candidates) < c.Budget().Quorum {
		return
	}
	c.Leader = candidates[f.winner%len(candidates)].ID
	f.winner += f.stride
	f.mostCandidates = max(f.mostCandidates, len(candidates))
}

// surveyModel returns the model as a survey would find it: members are sorted, and have published their client URLs.
func (w forecastWalk) surveyModel() *world.World {
	found := w.world.Clone()
	members := found.Cluster.Members
	for i, m := range members {
		if m.Name != "" && len(m.ClientURLs) == 0 {
			spec, _ := evaluate.FindHost(w.program, m.Host) // a member without a host keeps having none
			members[i].ClientURLs = spec.Member.ClientURLs
		}
	}
	slices.SortStableFunc(members, func(a, b world.Member) int { return cmp.Compare(a.Name, b.Name) })
	return found
}

// budget returns the budget of the model. It is not Known if the members are not.
func (f *forecast) budget() world.Budget {
	if f.world.Cluster.Uncertain {
		return world.Budget{}
	}
	return f.world.Cluster.Budget()
}

// forgetDifferences ends a part that perhaps runs: what the part has changed in the model is no longer known.
func (f *forecast) forgetDifferences(before *world.World) {
	was, now := &before.Cluster, &f.world.Cluster
	if was.Leader != now.Leader {
		now.Leader = ""
	}
	hasSameVotes := slices.EqualFunc(was.Members, now.Members, func(a, b world.Member) bool {
		return a.ID == b.ID && a.Learner == b.Learner && a.Health == b.Health
	})
	hasSameDetails := slices.EqualFunc(was.Members, now.Members, func(a, b world.Member) bool {
		return a.Version == b.Version && slices.Equal(a.PeerURLs, b.PeerURLs)
	})
	now.Uncertain = now.Uncertain || !hasSameVotes
	now.Vague = now.Vague || !hasSameDetails || len(was.Alarms) != len(now.Alarms) || was.Downgrade != now.Downgrade
	for name, h := range f.world.Hosts {
		now.Vague = now.Vague || h.Program != before.Host(name).Program
	}
}
