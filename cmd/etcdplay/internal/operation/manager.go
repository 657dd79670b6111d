package operation

import (
	"cmp"
	"fmt"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// refuseManaged refuses a playbook whose job belongs to the tool that runs the cluster. The task types refuse such
// changes too, but do not know what they are for, and so cannot say how that tool does the job.
func (b *Binding) refuseManaged() error {
	c, found := b.Program.Cluster, b.Invocation.Installations
	manager := etcdunit.Manager{Name: cmp.Or(etcdunit.TraitsOf(c.Unit).Manager, found[engine.FindModel(c.Members, found)].Manager)}
	if manager.Name == "" && !runsWithoutUnit(found) {
		return nil
	}
	job := cmp.Or(b.jobOfFile, findJob(b.Program))
	needsUnit := job != jobs.NoJob && job != jobs.EnableAuth
	var detail string
	switch way := manager.OwnWay(job); {
	case way != "":
		detail = fmt.Sprintf("%s manages the etcd of cluster %s, and this job of %s has to be done with %[1]s. Nothing was changed.\n\n%[4]s", manager.Name, c.Name, b.Program.Name, way)
	case manager.Name == "" && needsUnit:
		detail = "No systemd unit runs the etcd of cluster " + c.Name + ", and neither does Compose, so playbooks cannot stop, configure or start its members. Checks and backups work.\n\n" +
			"Do this job with the tool that starts etcd. Or let a unit file start it, and write that unit into the inventory."
	default:
		return nil
	}
	return refuseJob(detail)
}

// refuseSharedMachine refuses to work on the hosts of members that share one. Run locks, masks, reboots and binaries are
// per machine, so the quorum arithmetic for one member would not hold.
func (b *Binding) refuseSharedMachine() error {
	members := site.MemberHosts(b.Program.Cluster, b.Program.Hosts)
	for _, h := range members {
		names := lists.Map(locality.ListNeighbours(h, members), func(o engine.HostSpec) string { return o.Name })
		if len(names) > 1 && h.Connection.Kind != "none" && needsOwnHosts(b.Program) {
			return refuseJob(fmt.Sprintf("%s are on one host, %s. Several members on one host can be checked and backed up, "+
				"but %s needs a host for each member. Nothing was changed.\n\n"+
				"Do this job with the tool that starts these members. If they do have separate hosts, correct their addresses in the inventory.",
				prose.List(names), h.Address, b.Program.Name))
		}
	}
	return nil
}

// needsOwnHosts reports whether a playbook may do more than back up the cluster, or install a timer for that.
func needsOwnHosts(p *engine.Program) bool {
	onlySchedules := outlineOf(p, outlinedTask{}).has(engine.InstallsTimer) && findJob(p) == jobs.NoJob
	return runs.ChangesCluster(p) && !onlySchedules
}

func refuseJob(detail string) error {
	return &exit.FindingsError{Code: runs.ExitRefused, Findings: engine.Diagnostics{{Severity: engine.Error, Summary: "Refused", Detail: detail}}}
}

// runsWithoutUnit reports whether etcd runs, and no host has a unit for a member.
func runsWithoutUnit(found map[string]engine.Installation) (runs bool) {
	for _, i := range found {
		if i.Unit != "" && i.HasMember() {
			return false
		}
		runs = runs || (i.Running && i.Unit == "")
	}
	return runs
}
