package gather

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// spareGrace is how much longer than the members a spare may take to accept a connection. One that is off
// delays a check by that.
const spareGrace = 250 * time.Millisecond

// seekStrays begins to connect to the spares, while the members are observed. The function that it returns
// examines those at which something listens, and on which the cluster has no member.
func seekStrays(ctx context.Context, l engine.Look, spares []engine.HostSpec) func(world.Cluster) []facts.Stray {
	dialing, stop := context.WithCancel(ctx)
	listens := make([]bool, len(spares))
	var all sync.WaitGroup
	for i, spec := range spares {
		all.Go(func() { listens[i] = examine.IsListening(dialing, l, spec.Member) })
	}
	return func(c world.Cluster) []facts.Stray {
		defer stop()
		defer time.AfterFunc(spareGrace, stop).Stop()
		all.Wait()
		found := make([]facts.Stray, len(spares))
		for i, spec := range spares {
			if listens[i] && c.OnHost(spec.Name) == nil {
				s := &found[i]
				s.Host = spec.Name
				all.Go(func() { s.Stray = examine.ExamineStray(ctx, l, spec.Member) })
				all.Go(func() { readStrayUnit(ctx, l, s) })
			}
		}
		all.Wait()
		return lists.Filter(found, func(s facts.Stray) bool { return s.Host != "" })
	}
}

func readStrayUnit(ctx context.Context, l engine.Look, s *facts.Stray) {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	r, err := openHost(ctx, l, s.Host)
	if err != nil {
		s.Why = err.Error()
		return
	}
	u, _ := r.Unit(ctx, l.Cluster.On(s.Host).Unit) // one that cannot be read is not known to run
	s.UnitRuns = u.ActiveState == "active" || u.ActiveState == "activating"
}

// findLostSpares returns the spares that cannot be read. A machine that was replaced stays in the inventory as one.
func findLostSpares(ctx context.Context, l engine.Look, spares []engine.HostSpec) []string {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout/2)
	defer cancel()
	lost := lists.MapParallel(facts.SpecNames(spares), func(host string) string {
		if r, err := openHost(ctx, l, host); err == nil {
			if _, err := r.Stat(ctx, "/"); err == nil {
				return ""
			}
		}
		return host
	})
	return lists.Without(lost, "")
}

// followMove looks for the cluster on the spares. It runs there after a move, until the inventory is corrected.
func (g *Reading) followMove(ctx context.Context) {
	f, l, o := &g.Facts, g.look, g.options
	f.Move = findMove(f, o.SpareHosts, readRuns(l, f.Hosts, nil, o.Recent))
	var endpoints []string
	for _, h := range o.SpareHosts {
		if slices.Contains(f.Move.Hosts, h.Name) {
			endpoints = append(endpoints, h.Member.ClientURLs...)
		}
	}
	if len(endpoints) == 0 {
		return
	}
	l.Cluster.ID = f.Move.ClusterID
	there, err := examine.Examine(ctx, l, endpoints, o.Hash)
	if err == nil && there.Cluster.Known {
		f.Examination = there
	}
}

// findMove returns the spares on which a run has left most members, or on which the cluster with the
// inventory's ID serves. Any other etcd on a spare is a stray.
func findMove(f *facts.Facts, spares []engine.HostSpec, recent []facts.Run) facts.Move {
	pinned := f.PinnedID()
	for _, run := range slices.Backward(recent) {
		left := world.Cluster{Members: []world.Member{{PeerURLs: run.PeerURLs}}}
		hasMember := func(host string) bool { return left.AtURLs(f.Client.PeerURLs[host]) != nil }
		hosts := lists.Filter(facts.SpecNames(spares), hasMember)
		stayed := lists.Count(f.Client.Members, hasMember)
		isThisCluster := pinned == "" || pinned == run.ClusterID
		if isThisCluster && len(hosts) > 0 && len(hosts) >= stayed {
			return facts.Move{ClusterID: run.ClusterID, Hosts: hosts, IsWhole: stayed == 0}
		}
	}
	serving := lists.Filter(f.Strays, func(s facts.Stray) bool { return s.Serves && s.ClusterID == pinned && pinned != "" })
	return facts.Move{ClusterID: pinned, Hosts: lists.Map(serving, func(s facts.Stray) string { return s.Host })}
}
