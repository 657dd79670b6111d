package operation

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// findJob returns what a bound playbook does to its cluster. Only its tasks count, and neither its name nor who
// wrote it. A job comes before those that it contains: a restore also adds members, and an upgrade restarts them.
func findJob(p *engine.Program) jobs.Job {
	all := outlineOf(p, outlinedTask{})
	onEtcd := all.where(func(t outlinedTask) bool { return isAboutEtcdUnit(t, p.Cluster) })
	edits := onEtcd.serving(engine.EditsSettings)
	units := onEtcd.serving(engine.RunsUnit)
	adds := all.serving(engine.AddsMember)
	removals := all.serving(engine.RemovesMember)
	starts := units.does(func(d engine.Deed) bool { return d.State.Starts() })
	replacesProgram := all.has(engine.ReplacesProgram)
	preparesHosts := all.has(engine.FormsCluster)
	changesCA := all.has(engine.ChangesTrust)
	issuesFirstCertificates := changesCA && all.has(engine.IssuesCertificates) && !starts
	switch {
	case edits.does(func(d engine.Deed) bool { return d.Edit.Moves }):
		return jobs.MoveNode
	case all.has(engine.RecoversCluster):
		return jobs.Recover
	case all.has(engine.RestoresData):
		return jobs.Restore
	case len(adds) > 0:
		return findJobOfJoin(p, adds, removals, starts)
	case len(removals) > 0 && slices.ContainsFunc(units, isOnGivenHost):
		return jobs.Remove
	case (preparesHosts && starts) || edits.does(func(d engine.Deed) bool { return d.Edit.Bootstraps }):
		return jobs.Bootstrap
	case (preparesHosts && len(units) > 0) || all.has(engine.InstallsEtcd):
		return jobs.AddNode
	case replacesProgram && all.has(engine.DowngradesCluster):
		return jobs.Downgrade
	case replacesProgram || all.has(engine.ChecksUpgrade) || edits.does(func(d engine.Deed) bool { return d.Edit.FitsVersion }):
		return jobs.Upgrade
	case edits.does(func(d engine.Deed) bool { return d.Edit.SwitchesHTTP }) || issuesFirstCertificates:
		return jobs.EnableTLS
	case changesCA:
		return jobs.RotateCA
	case all.has(engine.IssuesCertificates, engine.SwitchesCertificates):
		return jobs.Renew
	case all.serving(engine.SwitchesAuth).does(func(d engine.Deed) bool { return d.Enables }):
		return jobs.EnableAuth
	case len(edits) > 0 || onEtcd.has(engine.WritesDropin):
		return jobs.Configure
	case starts:
		return jobs.Restart
	}
	return jobs.NoJob
}

// isAboutEtcdUnit reports whether a task names no unit, or that of a member. The unit of k3s or RKE2 is not
// one: to restart it is that tool's own way.
func isAboutEtcdUnit(t outlinedTask, c engine.Cluster) bool {
	isOfMember := t.deed.IsOnUnit(c.Unit) || slices.ContainsFunc(c.Members, func(host string) bool { return t.deed.IsOnUnit(c.On(host).Unit) })
	return isOfMember && engine.ManagerOf(t.deed.Unit) == ""
}

// findJobOfJoin returns the job of a playbook that adds members.
func findJobOfJoin(p *engine.Program, adds, removals outline, starts bool) jobs.Job {
	onNewHost := slices.ContainsFunc(adds, func(add outlinedTask) bool { return isOnNewHost(p, add) })
	if len(removals) == 0 {
		grows := slices.ContainsFunc(adds, func(add outlinedTask) bool { return add.isRepeated })
		if onNewHost || grows || !starts {
			return jobs.AddNode
		}
		return jobs.Replace
	}
	needsFailure := func(removal outlinedTask) bool { return !removal.deed.EvenIfHealthy }
	switch {
	case !onNewHost:
		return jobs.Replace
	case slices.ContainsFunc(removals, needsFailure):
		return jobs.ReplaceNode
	}
	return jobs.MoveCluster
}

// isOnNewHost reports whether a task adds a member that the inventory does not list. If its name is known only during
// the run, the hosts in the playbook's variables decide.
func isOnNewHost(p *engine.Program, add outlinedTask) bool {
	isMember := func(h engine.HostSpec) bool { return slices.Contains(p.Cluster.Members, h.Name) }
	others := slices.DeleteFunc(slices.Clone(p.Hosts), isMember)
	if name := add.deed.Member; name != "" {
		return !slices.ContainsFunc(p.Hosts, func(h engine.HostSpec) bool { return isMember(h) && h.Member.Name == name })
	}
	named := listHostNames(add.inputs)
	return slices.ContainsFunc(others, func(h engine.HostSpec) bool { return slices.Contains(named, h.Name) })
}

// isOnGivenHost reports whether a task runs on a host that the person has named, and has not called lost. Otherwise
// it may run on none, as for the ID of a member that the inventory does not have.
func isOnGivenHost(t outlinedTask) bool {
	if isSet(valueOf(t.On, t.scope)) {
		return true
	}
	isLost := func(in engine.Input) bool { return in.Name == "lost" && in.Value.RawEquals(cty.True) }
	return len(listHostNames(t.inputs)) > 0 && !slices.ContainsFunc(t.inputs, isLost)
}

// listHostNames returns the hosts in the values of variables.
func listHostNames(inputs []engine.Input) []string {
	return lists.FlatMap(inputs, func(in engine.Input) []string { return findHostNames(in.Value) })
}

// findHostNames returns the names in a host or in a list of hosts; nil for any other value.
func findHostNames(v cty.Value) []string {
	switch t := v.Type(); {
	case v.ContainsMarked() || !v.IsWhollyKnown() || v.IsNull():
	case t.IsObjectType() && t.HasAttribute("name") && t.HasAttribute("member"):
		return []string{v.GetAttr("name").AsString()}
	case t.IsListType() || t.IsTupleType():
		return lists.FlatMap(v.AsValueSlice(), findHostNames)
	}
	return nil
}
