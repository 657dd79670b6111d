package check

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// StrayFacts is what listens at the URLs of a host that belongs to no cluster of the inventory.
type StrayFacts struct {
	Host string
	etcd.Stray
	UnitRuns bool   // etcd is started by the unit that the inventory names, or is about to be
	Why      string // why the unit could not be read; "" if it was
}

// spareGrace is how much longer than the members a spare may take to accept a connection. One that is off
// delays a check by that.
const spareGrace = 250 * time.Millisecond

// seekStrays begins to connect to the spares, while the members are observed. The function that it returns
// examines those at which something listens, and on which the cluster has no member.
func seekStrays(ctx context.Context, l engine.Look, spares []engine.HostSpec) func(world.Cluster) []StrayFacts {
	dialing, stop := context.WithCancel(ctx)
	listens := make([]bool, len(spares))
	var all sync.WaitGroup
	for i, spec := range spares {
		all.Go(func() { listens[i] = etcd.IsListening(dialing, l, spec.Member) })
	}
	return func(c world.Cluster) []StrayFacts {
		defer stop()
		defer time.AfterFunc(spareGrace, stop).Stop()
		all.Wait()
		found := make([]StrayFacts, len(spares))
		for i, spec := range spares {
			if s := &found[i]; listens[i] && c.OnHost(spec.Name) == nil {
				s.Host = spec.Name
				all.Go(func() { s.Stray = etcd.ExamineStray(ctx, l, spec.Member) })
				all.Go(func() { s.readUnit(ctx, l) })
			}
		}
		all.Wait()
		return lists.Filter(found, func(s StrayFacts) bool { return s.Host != "" })
	}
}

func (s *StrayFacts) readUnit(ctx context.Context, l engine.Look) {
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

// judgeStrays has one finding for each other cluster that runs on hosts without a member.
func (j *judge) judgeStrays() {
	var ids []string
	by := map[string][]StrayFacts{}
	for _, s := range j.Strays {
		switch {
		case s.ClusterID == "" && !s.UnitRuns: // some other program
		case j.Cluster.OnHost(s.Host) != nil, s.ClusterID == j.Cluster.ID && j.Cluster.Member(s.MemberID) != nil: // a member, perhaps at another address
		case !j.hasQuorum() && !s.Serves: // it may be a member that those which answer do not know
		default:
			ids, by[s.ClusterID] = lists.AppendNew(ids, s.ClusterID), append(by[s.ClusterID], s)
		}
	}
	for _, id := range ids {
		j.judgeStray(id, by[id])
	}
}

const costsAStray = "The cluster loses nothing: that etcd is stopped, and its data is set aside."

// judgeStray is for the hosts of one other cluster; id is "" if it is not known.
func (j *judge) judgeStray(id string, strays []StrayFacts) {
	hostsThat := func(fits func(StrayFacts) bool) []string {
		return lists.Map(lists.Filter(strays, fits), func(s StrayFacts) string { return s.Host })
	}
	hosts := hostsThat(func(StrayFacts) bool { return true })
	unread := hostsThat(func(s StrayFacts) bool { return s.Why != "" })
	byHand := hostsThat(func(s StrayFacts) bool { return !s.UnitRuns })
	level, cause := Warning, fmt.Sprintf("etcd runs on %s, where the cluster has no member.", prose.List(hosts))
	switch {
	case slices.ContainsFunc(strays, j.isFormer):
		level, cause = Critical, cause+" It has old data of this cluster, which clients that connect to it may read or change."
	case id != "":
		cause += " It belongs to the cluster " + id + "."
	}
	stop := j.newRemedy(costsAStray, "stop-stray", "hosts="+listHosts(hosts))
	add := func(level Level, more, cure string) *Finding {
		return j.add(level, "stray-etcd", prose.List(hosts), cause+more, cure)
	}
	const ifUnused = "Find out whether clients use it, and save what they wrote. Then stop it, or take its hosts out of the inventory."
	switch inUse := "Its clients lose their service. Its data is set aside."; {
	case slices.ContainsFunc(strays, func(s StrayFacts) bool { return s.Serves }):
		stop.Cost = inUse
		add(Critical, " It has a quorum and accepts writes.", ifUnused).require(NeedData, hosts...).offer(stop.leaveToPerson())
	case slices.ContainsFunc(strays, func(s StrayFacts) bool { return s.Refused }):
		stop.Cost = inUse
		add(level, " It refuses access to etcdplay, but may serve other clients.", ifUnused).require(NeedData, hosts...).offer(stop.leaveToPerson())
	case len(unread) > 0:
		add(level, "", "Fix the connection to "+prose.List(unread)+", so that etcdplay can stop etcd there.").require(NeedHost, unread...).offer(stop.leaveToPerson())
	case len(byHand) > 0:
		add(level, " It was not started by "+j.Client.Unit+".", "Stop it on "+prose.List(byHand)+", and keep it from starting again.").require(NeedHost, byHand...)
	case id != "" && !slices.ContainsFunc(strays, j.isFormer):
		stop = stop.withConditionalCost("Only if nobody needs that cluster", "its data is set aside.")
		add(level, " It has no quorum, but may have the only copy of its data.", ifUnused).require(NeedData, hosts...).offer(stop.leaveToPerson())
	default:
		add(level, " It has no quorum.", "Stop it permanently.").offer(stop)
	}
}

// isFormer reports whether the etcd was a member of this cluster: it has its ID, or knows one of its members.
func (j *judge) isFormer(s StrayFacts) bool {
	return s.ClusterID != "" && s.ClusterID == j.Cluster.ID || slices.ContainsFunc(j.InventoryHosts, func(h engine.HostSpec) bool {
		return sharesURL(h.Member.PeerURLs, s.PeerURLs)
	})
}
