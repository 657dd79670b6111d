package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// StrayState decides whether repair may stop a stray etcd. It may only with StrayUseless.
type StrayState int

const (
	StrayServes  StrayState = iota
	StrayRefuses            // so it may serve others
	StrayUnread
	StrayOutsideUnit
	StrayHasOwnData
	StrayUseless
)

// judgeStrays has one finding for each other cluster that runs on hosts without a member.
func (j *judge) judgeStrays() {
	var ids []string
	by := map[string][]facts.Stray{}
	for _, s := range j.Strays {
		switch {
		case s.ClusterID == "" && !s.UnitRuns: // some other program
		case j.Cluster.OnHost(s.Host) != nil: // a member
		case s.Twin != nil:
			j.judgeTwin(s)
		case s.ClusterID == j.Cluster.ID && j.Cluster.Member(s.MemberID) != nil: // a member at another address
		case !j.HasQuorum() && !s.Serves: // it may be a member that those which answer do not know
		default:
			ids = lists.AppendNew(ids, s.ClusterID)
			by[s.ClusterID] = append(by[s.ClusterID], s)
		}
	}
	for _, id := range ids {
		j.judgeStray(id, by[id])
	}
}

// judgeStray is for the hosts of one other cluster; id is "" if it is not known.
func (j *judge) judgeStray(id string, strays []facts.Stray) {
	hostOf := func(s facts.Stray) string { return s.Host }
	hosts := lists.Map(strays, hostOf)
	unread := lists.Filter(strays, func(s facts.Stray) bool { return s.Why != "" })
	outsideUnit := lists.Filter(strays, func(s facts.Stray) bool { return !s.UnitRuns })
	wasMember := slices.ContainsFunc(strays, j.wasMember)
	wanted := lists.Filter(facts.SpecNames(j.InventoryHosts), func(host string) bool { return slices.Contains(hosts, host) })
	add := func(state StrayState) *Finding {
		level := Warning
		if wasMember || state == StrayServes {
			level = Critical
		}
		p := StrayEtcd{ClusterID: id, WasMember: wasMember, State: state, AtEndpoints: len(wanted) > 0, HasOnlyKeys: j.hasOnlyKeys(id)}
		return j.add(level, "stray-etcd", prose.List(hosts), p)
	}
	stop := func(cost Cost) Remedy { return j.newRemedy(cost, "stop-stray", "hosts="+listHosts(hosts)) }
	switch {
	case len(wanted) > 0 && j.hasOnlyKeys(id): // so the inventory probably has the wrong cluster
		add(StrayServes).require(NeedData, hosts...)
	case len(wanted) > 0:
		f := add(StrayServes).require(NeedData, hosts...).offer(stop(StopsUsedStray).leaveToPerson()).show(stop(StopsUsedStray))
		for _, host := range wanted { // repair takes a host for retired after stop-stray, and would not join it
			f.show(j.newRemedy(AddsVoter, "join-member", "new="+host))
		}
	case slices.ContainsFunc(strays, func(s facts.Stray) bool { return s.Serves }):
		add(StrayServes).require(NeedData, hosts...).offer(stop(StopsUsedStray).leaveToPerson())
	case slices.ContainsFunc(strays, func(s facts.Stray) bool { return s.Refused }):
		add(StrayRefuses).require(NeedData, hosts...).offer(stop(StopsUsedStray).leaveToPerson())
	case len(unread) > 0:
		add(StrayUnread).require(NeedHost, lists.Map(unread, hostOf)...).offer(stop(StopsStray).leaveToPerson())
	case len(outsideUnit) > 0:
		add(StrayOutsideUnit).require(NeedHost, lists.Map(outsideUnit, hostOf)...)
	case id != "" && !wasMember:
		add(StrayHasOwnData).require(NeedData, hosts...).offer(stop(StopsStray).only(IfStrayIsUnneeded).leaveToPerson())
	default:
		add(StrayUseless).offer(stop(StopsStray))
	}
}

// hasOnlyKeys reports whether another cluster may have keys, and the inventory's cluster has never had one.
func (j *judge) hasOnlyKeys(id string) bool {
	isUnused := func(id string) bool {
		return slices.ContainsFunc(j.Rivals, func(i facts.Instance) bool { return i.ID == id && !i.IsUsed() })
	}
	return isUnused(j.Cluster.ID) && !isUnused(id)
}

// wasMember reports whether the etcd has the ID of this cluster, or knows one of its members.
func (j *judge) wasMember(s facts.Stray) bool {
	if s.ClusterID != "" && s.ClusterID == j.Cluster.ID {
		return true
	}
	return slices.ContainsFunc(j.InventoryHosts, func(h engine.HostSpec) bool { return sharesURL(h.Member.PeerURLs, s.PeerURLs) })
}
