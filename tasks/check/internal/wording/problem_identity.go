package wording

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

const whySeparate = " etcd reads its initial-* settings only at its first start, and a package starts it before it is configured."

// identityProblem returns nil for a problem of another subject.
func (w Writer) identityProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.SeparateClusters:
		return w.describeSeparate(p)
	case diagnose.RemovedMembersServe:
		return w.describeRemovedQuorum(p)
	case diagnose.SeparateData:
		return w.describeSeparateData(p)
	case diagnose.SpareIsCluster:
		return say(fmt.Sprintf("etcd on %s is a separate cluster, whatever its IDs say. It %s.", f.About, describeUse(p.Instance)),
			"Clear it before you add the host to this cluster.")
	case diagnose.PeerURLsDiffer:
		return say(fmt.Sprintf("The settings on %s have the peer URL %s, but the member list has %s, which is what other members dial.", f.About, prose.List(p.Configured), prose.List(p.Listed)),
			"If the settings are right, update the member list. "+w.adviseReachable(f.Host)+" Then run change-address.")
	case diagnose.PeerURLIsLoopback:
		return say(fmt.Sprintf("The member on %s is listed with the peer URL %s, at which other hosts cannot reach it.", f.About, prose.List(p.Listed)),
			w.adviseReachable(f.Host)+" Then run change-address.")
	}
	return nil
}

func (w Writer) describeSeparate(p diagnose.SeparateClusters) *Text {
	uses := lists.Map(w.Instances, func(i facts.Instance) string { return "the one " + locate(i) + " " + describeUse(i) })
	cause := fmt.Sprintf("These are %d separate clusters: %s.", len(uses), strings.Join(uses, "; ")) +
		when(slices.ContainsFunc(w.Instances, facts.Instance.HasDefaultIdentity), whySeparate)
	if len(p.Choices) == 0 {
		return say(cause, "Choose the cluster to keep, and use only its endpoints. With an inventory of all hosts, clear-package gives up a cluster of one member.")
	}
	var cure strings.Builder
	cure.WriteString("Choose the cluster to keep, and run only its commands: keys are not merged. A cluster that was used is given up only after a typed confirmation and a snapshot. Check again afterwards.")
	for _, h := range w.InventoryHosts {
		if world.AreDefaultURLs(h.Member.PeerURLs) {
			cure.WriteString(" " + w.adviseReachable(w.Host(h.Name)))
		}
	}
	var commands []string
	for _, c := range p.Choices {
		commands = append(commands, "# To keep the cluster "+locate(c.Kept)+":")
		commands = append(commands, lists.Map(c.Runs, w.CommandOf)...)
	}
	return say(cause, cure.String(), w.afterInit(commands...)...)
}

func (w Writer) describeRemovedQuorum(p diagnose.RemovedMembersServe) *Text {
	removed := prose.List(p.Removed)
	where := " on " + prose.List(p.Recovered)
	if p.Witness != "" {
		where = " before the end of " + p.Witness
	}
	cause := fmt.Sprintf("The cluster was recovered%s, which has removed the members on %s. These have come back, do not reach the recovered cluster, "+
		"and have formed a quorum under the same ID. Their clients get old data.", where, removed)
	cure := "Stop etcd on " + removed + ", and then check again. What clients have written there stays in the data of these hosts, and is not merged."
	return say(cause, cure, lists.FlatMap(p.Removed, w.stopByHand)...)
}

func (w Writer) describeSeparateData(p diagnose.SeparateData) *Text {
	running := lists.Filter(p.Silent, func(host string) bool { return w.Host(host).Runs() })
	stopped := lists.Without(p.Silent, running...)
	cause := fmt.Sprintf("%s have the data of %d separate clusters, and etcd does not answer on %s.", prose.List(p.Hosts), len(p.Hosts), prose.List(p.Silent))
	cure := when(len(stopped) > 0, "Start etcd on "+prose.List(stopped)+". ") +
		when(len(running) > 0, "etcd runs on "+prose.List(running)+", so correct the credentials or the client URLs. ") +
		"Then check again to see which clusters have keys. To continue without a host, take it out of members in the inventory."
	return say(cause+whySeparate, cure, lists.FlatMap(stopped, w.startByHand)...)
}

func locate(i facts.Instance) string {
	if len(i.Hosts) > 0 {
		return "on " + prose.List(i.Hosts)
	}
	return "at " + prose.List(i.Endpoints)
}

func describeUse(i facts.Instance) string {
	switch {
	case !i.IsUsed():
		return "has no keys and was never used"
	case i.Keys < 0:
		return "does not let etcdplay count its keys"
	case i.Keys == 0 && i.V2Keys == 0:
		return "has no keys, but was used"
	}
	return "has " + prose.Count(int(i.Keys), "key") + when(i.V2Keys > 0, " and "+prose.Count(i.V2Keys, "v2 key"))
}

// adviseReachable prefers the peer URLs in the host's settings to its address.
func (w Writer) adviseReachable(h *facts.Host) string {
	spec := w.Spec(h.Name)
	if spec == nil {
		return ""
	}
	if slices.ContainsFunc(h.Start.PeerURLs, facts.IsRemote) {
		return locality.AdviseReachable(*spec, h.Start.PeerURLs)
	}
	return locality.AdviseReachable(*spec, spec.Member.PeerURLs)
}
