package drift

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// compareMembers returns one difference at most.
func (f Facts) compareMembers() []Difference {
	if moved := f.findings("address-changed"); slices.ContainsFunc(moved, isWarning) {
		return nil // see listFoundByCheck: such a host only seems to lack its member
	}
	if hostless := lists.Filter(f.Report.Cluster.Members, func(m world.Member) bool { return m.Host == "" }); len(hostless) > 0 {
		return []Difference{f.describeHostless(hostless)}
	}
	present := f.listMemberHosts()
	joining, leaving := lists.Without(f.Wanted.Members, present...), lists.Without(present, f.Wanted.Members...)
	if len(joining)+len(leaving) == 0 {
		return nil
	}
	d := Difference{Subject: Members, History: f.explainMembers(slices.Concat(joining, leaving))}
	if len(joining) > 0 {
		d.Lines = append(d.Lines, "Listed, but without a member: "+strings.Join(joining, ", ")+".")
	}
	if len(leaving) > 0 {
		d.Lines = append(d.Lines, "With a member, but not listed: "+strings.Join(leaving, ", ")+".")
	}
	if f.manager().Name != "" {
		f.leaveMembersToManager(&d, joining, leaving)
		return []Difference{d}
	}
	d.Job, d.needs = f.chooseMemberJob(joining, leaving), slices.Concat(joining, leaving)
	return []Difference{d}
}

func (f Facts) chooseMemberJob(joining, leaving []string) (job *Job) {
	listed := f.Wanted.Members
	switch {
	case len(leaving) == 0:
		job = f.newJob("scale", "new="+strings.Join(joining, ","))
	case len(joining) == 0:
		job = f.newJob("remove-member", "member="+strings.Join(leaving, ","))
	default: // move-cluster removes no more members than it keeps or adds, so the rest is left to remove-member
		leaving = leaving[:min(len(leaving), len(listed))]
		job = f.newJob("move-cluster", "from="+strings.Join(leaving, ","), "to="+strings.Join(listed, ","))
	}
	if retired := lists.Filter(joining, f.showsRemoval); len(retired) > 0 {
		job.Doubts = append(job.Doubts, runs.Question{
			Typed: "add " + strings.Join(retired, ", ") + " again",
			Text:  "A member was removed from " + prose.List(retired) + " earlier. An inventory from before that would list the host too.",
		})
	}
	if len(leaving) > 0 {
		job.Doubts = append(job.Doubts, runs.Question{
			Typed: "remove " + strings.Join(leaving, ", "),
			Text:  "The inventory does not list " + prose.List(leaving) + ". An outdated inventory would not either, and a removed member cannot return.",
		})
	}
	return job
}

// showsRemoval reports whether a host without a member has had one. A removal leaves the unit masked. Only the notes on
// the other hosts show the removal of a machine that was lost, or that was reinstalled since.
func (f Facts) showsRemoval(host string) bool {
	h := f.host(host)
	wasVoter := slices.ContainsFunc(f.Notes, func(n runs.Note) bool { return slices.Contains(n.Voters, host) })
	return h.Masked != "" || h.HeldBy != "" || wasVoter
}

// describeHostless runs no job, because etcd would keep running on a host that etcdplay cannot log in to.
func (f Facts) describeHostless(members []world.Member) Difference {
	d := Difference{
		Subject: Members, stopsJobs: true, Commands: []string{f.Selection.Command("init", "--update")},
		Advice: "To remove a member, keep its host block and take only its name out of members, so that etcd can be stopped there. " +
			"If the cluster is right, add the hosts to the inventory:",
	}
	for _, m := range members {
		d.Lines = append(d.Lines, fmt.Sprintf("Member %s at %s has no host block.", m.Label(), prose.List(m.PeerURLs)))
	}
	d.History = f.explainMembers(lists.Map(members, world.Member.Label))
	if way := f.manager().OwnWay(jobs.MoveCluster); way != "" {
		d.Advice = f.manager().Name + " adds and removes the members. To add their hosts to the inventory:"
	}
	return d
}

func (f Facts) leaveMembersToManager(d *Difference, joining, leaving []string) {
	manager := f.manager()
	const reset = "`kubeadm reset` on a node removes its member and deletes its data. Then run `kubectl delete node NAME`."
	way := manager.OwnWay(jobs.MoveCluster)
	switch {
	case len(leaving) == 0:
		way = manager.OwnWay(jobs.AddNode)
	case len(joining) == 0:
		way = cmp.Or(manager.OwnWay(jobs.Remove), reset)
	}
	d.Advice = manager.Name + " adds and removes the members. " + way
	if len(leaving) > 0 {
		d.Advice += " If the cluster is right, add the hosts to the inventory instead:"
		d.Commands = []string{f.Selection.Command("init", "--update")}
	}
}
