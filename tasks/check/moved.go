package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
)

// After a move of members, and until the inventory is corrected, the cluster runs on hosts that count as spares.

// Move is what is known of a cluster of which no member answers at the inventory's endpoints.
type Move struct {
	ClusterID string
	Hosts     []string // the spares that have members; empty if the cluster has not moved
	IsWhole   bool     // a run has left no member on the inventory's hosts
}

// findMove returns the spares on which a run has left most members, or on which the cluster with the
// inventory's ID serves. Any other etcd on a spare is a stray.
func findMove(c engine.Cluster, spares []engine.HostSpec, strays []StrayFacts, found []RunFacts) Move {
	pinned := (&judge{Facts: Facts{Client: c}}).pinnedID()
	for _, run := range slices.Backward(found) {
		left := world.Cluster{Members: []world.Member{{PeerURLs: run.PeerURLs}}}
		has := func(host string) bool { return left.AtURLs(c.PeerURLs[host]) != nil }
		hosts := lists.Filter(namesOf(spares), has)
		if stayed := len(lists.Filter(c.Members, has)); len(hosts) > 0 && len(hosts) >= stayed && (pinned == "" || pinned == run.ClusterID) {
			return Move{ClusterID: run.ClusterID, Hosts: hosts, IsWhole: stayed == 0}
		}
	}
	serving := lists.Filter(strays, func(s StrayFacts) bool { return s.Serves && s.ClusterID == pinned && pinned != "" })
	return Move{ClusterID: pinned, Hosts: lists.Map(serving, func(s StrayFacts) string { return s.Host })}
}

// examine observes the cluster on its new hosts. ok is false if it does not answer there.
func (m Move) examine(ctx context.Context, l engine.Look, o Options) (e etcd.Examination, ok bool) {
	var endpoints []string
	for _, h := range o.SpareHosts {
		if slices.Contains(m.Hosts, h.Name) {
			endpoints = append(endpoints, h.Member.ClientURLs...)
		}
	}
	if len(endpoints) == 0 {
		return e, false
	}
	l.Cluster.ID = m.ClusterID
	e, err := etcd.Examine(ctx, l, endpoints, o.Hash)
	return e, err == nil && e.Cluster.Known
}

// judgeMovedAway is for a cluster that a run has moved, and that does not answer on its new hosts either. The
// old ones are empty, and a restore there would make a second cluster.
func (j *judge) judgeMovedAway() {
	j.add(Critical, "not-a-member", wholeCluster,
		fmt.Sprintf("A run has moved the members to %s, and the inventory still lists the old hosts. No member answers on the new ones.", prose.List(j.Move.Hosts)),
		adviseMembers(j.Move.Hosts)+" Then check again.").require(NeedSettings)
}

func adviseMembers(hosts []string) string {
	return `Set members = ["` + strings.Join(hosts, `", "`) + `"] in the inventory's cluster block.`
}

// listUnlisted returns the hosts of voters that the inventory has, but not as members.
func (j *judge) listUnlisted() []string {
	return hostsOf(lists.Filter(j.members, func(m world.Member) bool {
		return j.inventory() && m.Host != "" && !m.Learner && !j.isUnborn(m) && j.hostSpec(m.Host) == nil
	}))
}

// hasSuccessors reports whether members on other hosts make up for those that the inventory lists in vain.
func (j *judge) hasSuccessors() bool {
	return len(j.listUnlisted()) > 0 && j.Cluster.Budget().Healthy >= len(j.InventoryHosts)
}

// judgeUnlisted is for voters on hosts that the inventory does not list as members. It is a fault if the
// inventory's endpoints no longer lead to the cluster.
func (j *judge) judgeUnlisted() {
	unlisted := j.listUnlisted()
	if len(unlisted) == 0 {
		return
	}
	voters := hostsOf(lists.Filter(j.members, func(m world.Member) bool { return m.Host != "" && !m.Learner }))
	cause := fmt.Sprintf("The cluster has members on %s, which the inventory does not list as members.", prose.List(unlisted))
	cure := adviseMembers(voters) + " If a move was abandoned halfway, run move-cluster again to finish it."
	if len(j.Move.Hosts) == 0 {
		j.add(Note, "not-in-inventory", prose.List(unlisted), cause, cure)
		return
	}
	f := j.add(Warning, "not-in-inventory", prose.List(unlisted), cause+" No endpoint of the inventory answers, so playbooks do not find the cluster.", cure)
	if i := slices.IndexFunc(j.Runs, func(r RunFacts) bool { return r.Open && r.ClusterID == j.Cluster.ID }); i >= 0 {
		f.Cure = "Resume run " + j.Runs[i].ID + ", which moved the members."
		f.offer(j.continueRun(j.Runs[i])...)
		return
	}
	f.require(NeedSettings)
}
