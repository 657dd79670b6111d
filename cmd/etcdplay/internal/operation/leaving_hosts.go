package operation

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// An inventory that was edited before a removal no longer lists the hosts that leave, and after a move it may list no
// live member at all. The run counts these hosts as members: it finds the cluster and its installation there, and holds
// the run lock there, which a colleague with the old inventory takes too.

// includeLeaving binds the playbook again if the run has such hosts. A past run and a saved plan keep their own.
func (b *Binding) includeLeaving(src *Source, p *engine.Program) (*engine.Program, engine.Diagnostics) {
	switch {
	case src.Past != nil:
		b.Invocation.Leaving = src.Past.Invocation.Leaving
	case src.saved != nil:
		b.Invocation.Leaving = src.saved.Invocation.Leaving
	default:
		b.Invocation.Leaving = listLeaving(p)
	}
	if len(b.Invocation.Leaving) == 0 {
		return p, nil
	}
	b.jobOfFile = findJob(p)
	b.Bound = b.Bound.WithMembers(p.Cluster.Name, b.Invocation.Leaving)
	return b.playbook.Bind(b.Bound, b.values, b.Identity)
}

// listLeaving returns the hosts whose members a run removes, and that the inventory does not list as members.
func listLeaving(p *engine.Program) []string {
	hostsOf := func(variable string) []string { return listHostsOf(p, variable) }
	listed := p.Cluster.Members
	if removed := lists.Without(hostsOf("member"), listed...); len(removed) > 0 && findJob(p) == jobs.Remove {
		return removed
	}
	movesToListed := !slices.ContainsFunc(listed, func(host string) bool { return !slices.Contains(hostsOf("to"), host) })
	if movesToListed && findJob(p) == jobs.MoveCluster {
		return lists.Without(hostsOf("from"), slices.Concat(listed, hostsOf("lost"))...)
	}
	return nil
}

// listedMembers returns the members that the inventory's file lists.
func (b *Binding) listedMembers() []string {
	return lists.Without(b.Program.Cluster.Members, b.Invocation.Leaving...)
}

func listHostsOf(p *engine.Program, variable string) []string {
	return listHostNames(lists.Filter(p.Inputs, func(in engine.Input) bool { return in.Name == variable }))
}

// wasEditedFirst reports whether the run removes a member that the inventory no longer lists, also that of a lost
// machine. The inventory then has the wanted members, which further jobs may have to bring about.
func (b *Binding) wasEditedFirst() bool {
	unlisted := lists.Without(listHostsOf(b.Program, "member"), b.listedMembers()...)
	return len(b.Invocation.Leaving) > 0 || (len(unlisted) > 0 && outlineOf(b.Program, outlinedTask{}).has(engine.RemovesMember))
}
