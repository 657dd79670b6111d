package gather

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keydiff"
)

// completeHashes compares the hashes for Options.PlansFollow, and notes what is still left out.
func (g *Reading) completeHashes(ctx context.Context) {
	f := &g.Facts
	canCompare := f.Cluster.Known && f.Cluster.Budget().Healthy > 1
	if canCompare && f.Data == nil && g.options.PlansFollow {
		f.Data = examine.CompareData(ctx, g.membersLook, f.Cluster)
	}
	serves := func(id string) bool { return f.Cluster.Member(id).Health == world.Healthy }
	isCompared := f.Data != nil && !slices.ContainsFunc(f.Data.Missing, serves)
	isDatabaseSkipped := f.HasQuorum() && f.Database.MemberID == "" && !g.options.Hash
	f.LeftOut = facts.LeftOut{
		Hashes:     canCompare && !isCompared,
		Database:   isDatabaseSkipped || f.Database.Unread != "",
		WereWanted: g.options.Hash,
	}
}

// compareKeys compares the keys of serving voters that disagree, within half of the time that ctx has left.
func (g *Reading) compareKeys(ctx context.Context) {
	if deadline, isLimited := ctx.Deadline(); isLimited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	suspects, kept := chooseSuspects(g.Facts.Examination)
	for _, m := range suspects {
		c := facts.KeyComparison{Suspect: m.ID, Kept: kept.ID, Difference: g.compareMembers(ctx, m, kept)}
		g.Facts.KeyComparisons = append(g.Facts.KeyComparisons, c)
	}
}

func (g *Reading) compareMembers(ctx context.Context, suspect, kept world.Member) keydiff.Difference {
	isLeftOut := g.Facts.LeftOut.Hashes && g.Facts.Data == nil
	if isLeftOut || g.options.SkipData {
		return keydiff.Difference{Unread: "that reads all data, so it is left to " + advice.Inline("check", "--hash")}
	}
	l := g.membersLook
	l.Cluster.Endpoints = []string{kept.Endpoint}
	s, err := examine.OpenSession(ctx, l)
	if err != nil {
		return keydiff.Difference{Unread: prose.OneLine(err.Error()), TimedOut: ctx.Err() != nil}
	}
	return keydiff.CompareMembers(ctx, s.Heavy(), suspect, kept)
}

// chooseSuspects returns the serving voters that have lost writes or are outvoted, and the voter whose data they would
// get. Without a majority, all voters are compared with one of them.
func chooseSuspects(e examine.Examination) (suspects []world.Member, kept world.Member) {
	isSuspect := func(m world.Member) bool {
		isOutvoted := e.Data != nil && slices.Contains(e.Data.Different, m.ID)
		return m.Health == world.Healthy && !m.Learner && (m.Lacks > 0 || isOutvoted)
	}
	others := slices.DeleteFunc(e.Cluster.Complete(), isSuspect)
	if len(others) == 0 {
		return nil, kept
	}
	suspects = lists.Filter(e.Cluster.Members, isSuspect)
	hasNoMajority := len(suspects) == 0 && e.Data != nil && !e.Data.Equal
	if hasNoMajority {
		return others[1:], others[0]
	}
	return suspects, others[0]
}
