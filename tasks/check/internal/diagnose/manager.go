package diagnose

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Delegation is a run that playbooks would refuse, because another tool runs the cluster.
type Delegation struct {
	Job    etcdunit.Job
	Remedy Remedy
}

// leaveToManager takes such runs out of a finding, and notes the first. Every finding passes here, so no other code has
// to know which runs these are.
func (j *judge) leaveToManager(f *Finding) {
	isRefused := func(r Remedy) bool { return r.RunID == "" && j.isManagersJob(j.findJob(r)) }
	first := lists.Find(slices.Concat(f.Shown, f.Remedies), isRefused)
	if first == nil {
		return
	}
	wasFault := f.isFault()
	f.Delegated = &Delegation{Job: j.findJob(*first), Remedy: *first}
	f.Shown = slices.DeleteFunc(f.Shown, isRefused)
	f.Remedies = slices.DeleteFunc(f.Remedies, isRefused)
	if wasFault && !f.isFault() {
		f.require(NeedSettings)
	}
}

func (j *judge) isManagersJob(job etcdunit.Job) bool { return j.Manager().OwnWay(job) != "" }

func (j *judge) findJob(r Remedy) etcdunit.Job {
	vars := map[string]string{}
	for _, v := range r.Vars {
		name, value, _ := strings.Cut(v, "=")
		vars[name] = value
	}
	return etcdunit.FindJob(r.Playbook, vars, facts.SpecNames(j.InventoryHosts))
}
