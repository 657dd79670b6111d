package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// judgeQuorum says whether the cluster accepts writes, and how many failures it tolerates.
func (j *judge) judgeQuorum() {
	c, b := j.Cluster, j.Cluster.Budget()
	expired := j.explainsSilence(j.Certificates) || slices.ContainsFunc(j.Members, func(f etcd.MemberFacts) bool { return j.explainsSilence(f.Certificates) })
	switch {
	case !c.Known && c.Refused && j.explainsRefusal(j.Certificates), expired && !j.hasQuorum():
		// The finding on the certificates says why.
	case !c.Known && j.Move.IsWhole:
		j.judgeMovedAway()
	case !c.Known && j.isUndecided():
		j.judgeOtherClusters()
	case !c.Known && c.Refused && j.mayBeRefused():
		j.judgeLockedOut()
	case !c.Known || !j.hasQuorum():
		j.judgeOutage()
	case b.Voters == b.Healthy && b.Voters == 2:
		f := j.add(Warning, "no-tolerance", wholeCluster, "The cluster has 2 voters and needs both: if either fails, it accepts no writes.",
			"Add a third member.", j.etcdplay("run", "scale", "--var", "new="+j.spare())...)
		if j.spare() != "HOST" && len(j.listStrangers()) == 0 { // as after a recovery without a lost machine
			f.require(NeedHost).offer(j.newRemedy("The spare becomes a member.", "scale", "new="+j.spare()).leaveToPerson())
		}
	case b.Voters == b.Healthy && b.Voters == 1:
		j.add(Note, "no-tolerance", wholeCluster, "The cluster has a single voter: if it fails, the cluster is down.",
			"If others depend on this cluster, add two members.", j.etcdplay("run", "join-member", "--var", "new="+j.spare())...)
	case b.Voters%2 == 0:
		j.add(Note, "even-voters", wholeCluster, fmt.Sprintf("The cluster has %d voters and tolerates no more failures than with %d.", b.Voters, b.Voters-1),
			"Add a member, or remove one.")
	}
}

// judgeLockedOut is for a cluster that refuses this program. No playbook runs then, but the hosts show who is down.
func (j *judge) judgeLockedOut() {
	f := j.add(Warning, "credentials-refused", wholeCluster, engine.Capitalize(j.Cluster.Why)+".",
		"Correct the certificates or the credentials. Until then, etcdplay cannot tell whether the cluster is healthy.")
	if j.Client.Auth.Username != "" {
		f.Cure += " If the password is lost, a client certificate with the common name root can set a new one: see docs/how-to/authentication.md."
	}
	for _, m := range j.members {
		h, machine := j.observedHost(m.Host), findMachine(j.state, m)
		if machine.Process != recovery.Stopped {
			continue
		}
		f := j.add(Warning, "member-down", h.Host, fmt.Sprintf("Member %s does not serve: %s.", h.Host, j.describeDown(m)), "Correct the credentials, and check again.")
		f.Clues = j.listClues(m)
		if o := j.findObstacle(h); o != nil {
			f.require(o.need, h.Host).Cure, f.Commands = o.cure, o.commands
		} else if len(j.listSteps(machine, recovery.Start)) > 0 && h.Masked+h.HeldBy == "" && !h.isPod() {
			f.Cure, f.Commands = "Start the member manually, because playbooks need working credentials.", []string{j.onHost(h.Host, "systemctl", "restart", h.Unit)}
			if j.isSandbox(h.Host) { // which has no systemctl
				f.Commands = []string{j.sandbox("stop", h.Host), j.sandbox("start", h.Host)}
			}
		}
	}
}

// mayBeRefused reports whether what refuses this program can be a member of the cluster.
func (j *judge) mayBeRefused() bool {
	return len(j.Hosts) == 0 || slices.ContainsFunc(j.Hosts, func(h HostFacts) bool {
		return !h.isIdle() && !h.isStarting() && (h.outline() == nil || j.isOwnData(&h))
	})
}

// isOther reports whether the members that answer belong to another cluster than the
// inventory's.
func (j *judge) isOther() bool { return j.pinnedID() != "" && j.pinnedID() != j.Cluster.ID }

// isUndecided reports whether only a person can say which cluster is the right one. The hosts have another
// one than the inventory names, as after a restore; or there are several, and nothing decides between them.
func (j *judge) isUndecided() bool {
	by, most := j.hostsByCluster(), j.findMostHeldID()
	restored := slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.isRestored() && h.outline() != nil && !j.isOwnData(&h) })
	held := slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return j.findHolder(&h) != nil }) // a restore is half done
	return !held && (j.Cluster.ID != "" && len(by) == 0 || most != "" && most != j.id || j.id == "" && len(by) > 1 || restored)
}

func (j *judge) judgeOtherClusters() {
	cause, by := engine.Capitalize(j.Cluster.Why)+".", j.hostsByCluster()
	if len(by) > 0 {
		cause += " " + engine.Capitalize(strings.Join(lists.Map(slices.Sorted(maps.Keys(by)), func(id string) string {
			return "the data on " + prose.List(by[id]) + " belongs to cluster " + id
		}), "; ")) + "."
	}
	for _, h := range j.Hosts {
		if run := j.findRun(h.observation().RestoredBy); run != nil && run.Succeeded && j.pinnedID() != "" && h.outline() != nil && !j.isOwnData(&h) {
			j.add(Critical, "wrong-cluster", wholeCluster, fmt.Sprintf("Run %s has restored the cluster, but the inventory still has the old cluster ID, %s.", run.ID, j.id),
				fmt.Sprintf("Set id = %q in the inventory's cluster block, and remove lost hosts from its members.", h.Evidence.Data.Cluster)).require(NeedSettings)
			return
		}
	}
	if !j.isOther() && j.findMostHeldID() == "" {
		j.add(Critical, "several-clusters", wholeCluster, cause,
			"Find out which cluster the clients should use, set id in the inventory to its ID, and stop etcd on the hosts of the other cluster.").require(NeedData)
		return
	}
	f := j.add(Critical, "wrong-cluster", wholeCluster, cause, "Check the endpoints, and the ID of the cluster in the inventory.").require(NeedData)
	for _, s := range j.listSteps(nil, recovery.Recover, recovery.Restore) {
		r := j.describeStep(s)
		r = r.withConditionalCost("Only if cluster "+j.id+" is the right one", "the other cluster is stopped, and its data is set aside. "+r.Cost)
		f.offer(r)
	}
}
