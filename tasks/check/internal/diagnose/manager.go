package diagnose

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/locality"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// Delegation is a run that playbooks would refuse, because another tool runs the cluster.
type Delegation struct {
	Job    jobs.Job
	Remedy Remedy
}

// leaveToManager takes such runs out of a finding, and notes the first. Every finding passes here, so no other code has
// to know which runs these are.
func (j *judge) leaveToManager(f *Finding) {
	refused := f.takeRuns(func(r Remedy) bool { return j.isManagersJob(j.findJob(r)) })
	if len(refused) > 0 {
		f.Delegated = &Delegation{Job: j.findJob(refused[0]), Remedy: refused[0]}
	}
}

// leaveSharedMachine takes the runs that change the cluster out of a finding, if several members are on one machine.
func (j *judge) leaveSharedMachine(f *Finding) {
	if j.SharedMachine() != nil {
		f.Withheld = f.takeRuns(func(r Remedy) bool { return !jobs.Describe(r.Playbook).OnlyBacksUp })
	}
}

// SharedMachine returns the first hosts of members that are one machine; nil if each member has its own.
func (d *Diagnosis) SharedMachine() []string {
	for _, h := range d.InventoryHosts {
		neighbours := locality.ListNeighbours(h, d.InventoryHosts)
		hasLogin := h.Connection.Kind == "ssh" || h.Connection.Kind == "local"
		if hasLogin && len(neighbours) > 1 {
			return facts.SpecNames(neighbours)
		}
	}
	return nil
}

// takeRuns removes the new runs that fit, and returns them. A fault stays one.
func (f *Finding) takeRuns(fits func(Remedy) bool) []Remedy {
	isTaken := func(r Remedy) bool { return r.RunID == "" && fits(r) }
	taken := lists.Filter(slices.Concat(f.Shown, f.Remedies), isTaken)
	wasFault := f.isFault()
	f.Shown = slices.DeleteFunc(f.Shown, isTaken)
	f.Remedies = slices.DeleteFunc(f.Remedies, isTaken)
	if wasFault && !f.isFault() {
		f.require(NeedSettings)
	}
	return taken
}

func (j *judge) isManagersJob(job jobs.Job) bool { return j.Manager().OwnWay(job) != "" }

func (j *judge) findJob(r Remedy) jobs.Job {
	vars := map[string]string{}
	for _, v := range r.Vars {
		name, value, _ := strings.Cut(v, "=")
		vars[name] = value
	}
	return jobs.Find(r.Playbook, vars, facts.SpecNames(j.InventoryHosts))
}
