package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// A recovery keeps the cluster's ID, and removes all old members. Those that come back, and reach each other but no
// recovered member, do not learn that. They may form a quorum.

// judgeRemovedQuorum reports whether such members serve, and adds that finding. It offers no run, because clients may have
// written to them.
func (j *judge) judgeRemovedQuorum() bool {
	p := cmp.Or(j.findRemovedByLists(), j.findRemovedByData(), j.findRemovedByWitness())
	if p != nil {
		j.add(Critical, "several-clusters", wholeCluster, *p).require(NeedData)
	}
	return p != nil
}

// findRemovedByLists is for two sides that both answer. Only the earlier one lists the addresses of the other.
func (j *judge) findRemovedByLists() *RemovedMembersServe {
	if len(j.Instances) != 2 {
		return nil
	}
	first, second := j.Instances[0], j.Instances[1]
	switch firstIsOld, secondIsOld := j.listsHostOf(first, second), j.listsHostOf(second, first); {
	case firstIsOld && !secondIsOld:
		return &RemovedMembersServe{Removed: first.Hosts, Recovered: second.Hosts}
	case secondIsOld && !firstIsOld:
		return &RemovedMembersServe{Removed: second.Hosts, Recovered: first.Hosts}
	}
	return nil
}

func (j *judge) listsHostOf(i, other facts.Instance) bool {
	listed := lists.FlatMap(i.Members, func(m memberlist.Member) []string { return m.PeerURLs })
	isListed := func(host string) bool { return world.SharesAddress(j.Spec(host).Member.PeerURLs, listed) }
	return len(i.Hosts) > 0 && !i.HasDefaultIdentity() && slices.ContainsFunc(other.Hosts, isListed)
}

// findRemovedByData is for recovered members that do not answer. Their data records the others as removed.
func (j *judge) findRemovedByData() *RemovedMembersServe {
	serving := j.listServingMembers()
	if !j.HasQuorum() || len(serving) == 0 {
		return nil
	}
	_, applied := j.Progress()
	ids := lists.Map(serving, func(m world.Member) string { return m.ID })
	live := sources.Copy{MemberID: ids[0], Voters: ids, Applied: applied}
	recovered := j.hostsThat(func(h *facts.Host) bool {
		d := h.Data
		return d != nil && d.Cluster == j.Cluster.ID && !d.Removed && live.IsSupersededBy(d.AsCopy(h.Name))
	})
	if len(recovered) == 0 {
		return nil
	}
	return &RemovedMembersServe{Removed: lists.Map(serving, nameByHost), Recovered: recovered}
}

// findRemovedByWitness is for recovered hosts that cannot be read, or have lost their data.
func (j *judge) findRemovedByWitness() *RemovedMembersServe {
	stored := lists.Map(j.Sources.Sources, func(s sources.Source) world.Witness { return s.Witness })
	proof := j.Cluster.FindRemoval(slices.Concat(j.Witnesses, stored))
	if proof == nil {
		return nil
	}
	return &RemovedMembersServe{Removed: lists.Map(j.listServingMembers(), nameByHost), Witness: proof.Name}
}

func (j *judge) listServingMembers() []world.Member {
	return lists.Filter(j.Cluster.Members, func(m world.Member) bool { return m.Standing == world.Serves })
}

func nameByHost(m world.Member) string { return cmp.Or(m.Host, m.Label()) }
