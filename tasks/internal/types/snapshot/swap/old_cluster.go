package swap

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// What a swap has to know of the whole cluster that it ends.

func (a swapArgs) listHosts(c engine.Cluster) []string { return lists.Without(c.Members, a.Lost...) }

// precheckSwap finds omitted members before anything is stopped.
func precheckSwap(ctx context.Context, l engine.Look, a swapArgs, w *world.World) error {
	if w.Cluster.Replaced {
		return nil
	}
	return oldcluster.FindOmitted(ctx, l, a.listHosts(l.Cluster), w.Cluster).Precheck(l, a.LostMembers)
}

// judgeOmitted repeats that before the first swap of a run, since a member may have joined or started after the plan.
func (a swapArgs) judgeOmitted(ctx context.Context, l engine.Look, hosts []world.HostEvidence) world.Verdict {
	hasSwapped := slices.ContainsFunc(hosts, func(h world.HostEvidence) bool { return h.Ours })
	if l.Began.IsZero() || hasSwapped {
		return world.Verdict{}
	}
	return oldcluster.FindOmitted(ctx, l, a.listHosts(l.Cluster), world.Cluster{}).Judge(a.LostMembers)
}

// findLossOfSwap finds the writes that the consent does not cover, and the v2 keys. The first swap gives up those of all hosts.
func findLossOfSwap(ctx context.Context, l engine.Look, a swapArgs, w *world.World) engine.Loss {
	// A search that has begun before the operator's answer must not be shared after it.
	consent := *cmp.Or(l.Consent, &engine.Consent{})
	return readOnce(l, func() engine.Loss { return a.findLoss(ctx, l, w.Cluster) }, a.Lost, w.Cluster.Replaced, consent.Until.UnixNano())
}

func findLaterWrites(ctx context.Context, l engine.Look, lost []string) engine.Loss {
	if l.Consent == nil {
		return engine.Loss{}
	}
	return oldcluster.FindLaterWrites(ctx, l, listUnswapped(ctx, l, lists.Without(l.Cluster.Members, lost...)))
}

// judgeLaterWrites refuses to give up writes whose revisions the new data would use again.
func judgeLaterWrites(later engine.Loss, run string) world.Verdict {
	if later.Typed == "" {
		return world.Verdict{}
	}
	return world.Verdict{Checks: []world.Check{plans.Check("keeps-all-writes", false,
		"to keep these writes, run "+advice.Inline("abort", run)+", and start the job again",
		"the cluster would lose %s, and would use their revisions again", later.What)}}
}

// findLoss makes both searches at once, because the cluster is down meanwhile.
func (a swapArgs) findLoss(ctx context.Context, l engine.Look, c world.Cluster) engine.Loss {
	var later, v2Keys engine.Loss
	var search sync.WaitGroup
	if !a.KeepsAll { // else the guard refuses
		search.Go(func() { later = findLaterWrites(ctx, l, a.Lost) })
	}
	if !c.Replaced && !a.KeepsV2 {
		v2Keys = v2data.FindLoss(ctx, l, c, a.listHosts(l.Cluster), nil)
	}
	search.Wait()
	if later.Typed != "" {
		return later
	}
	return v2Keys
}

func listUnswapped(ctx context.Context, l engine.Look, hosts []string) []string {
	areSwapped := lists.MapParallel(hosts, func(host string) bool { return oldcluster.IsSwappedOn(ctx, l, host) })
	return lists.Filter(hosts, func(host string) bool { return !areSwapped[slices.Index(hosts, host)] })
}
