package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// manager returns the tool that runs the cluster; its name is "" if there is none.
func (j *judge) manager() etcdunit.Manager {
	if etcdunit.TraitsOf(j.Client.Unit).IsManaged {
		return etcdunit.Manager{Name: "kubeadm"}
	}
	if i := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return h.Manager != "" }); i >= 0 {
		return etcdunit.Manager{Name: j.Hosts[i].Manager}
	}
	return etcdunit.Manager{}
}

// findOwnWay returns how the tool that runs the cluster does the job of a command; "" if the command works.
func (j *judge) findOwnWay(command string) string {
	words := strings.Fields(command)
	if len(words) < 3 || words[0] != "etcdplay" || words[1] != "run" && words[1] != "plan" {
		return ""
	}
	vars := map[string]string{}
	for _, word := range words[3:] {
		name, value, _ := strings.Cut(word, "=")
		vars[name] = value
	}
	return j.manager().OwnWay(etcdunit.FindJob(words[2], vars, namesOf(j.InventoryHosts)))
}

// leaveToManager replaces the runs that would be refused by the way of the tool that runs the cluster. Every
// finding passes here, so no other code has to know which runs these are.
func (j *judge) leaveToManager(f *Finding) {
	wasFault, way := f.IsFault(), ""
	f.Commands = slices.DeleteFunc(f.Commands, func(command string) bool {
		own := j.findOwnWay(command)
		way = cmp.Or(way, own)
		return own != ""
	})
	f.Remedies = slices.DeleteFunc(f.Remedies, func(r Remedy) bool {
		own := j.findOwnWay(r.Command)
		if way == "" && own != "" {
			way = own
			if r.condition != "" {
				way = r.condition + ": " + own
			}
		}
		return own != ""
	})
	if way == "" {
		return
	}
	f.Cure += " " + way
	if wasFault && !f.IsFault() {
		f.require(NeedSettings)
	}
}

// adviseManagedRecovery returns sentences, after a space, for a cluster without a quorum that playbooks may not change.
func (j *judge) adviseManagedRecovery() string {
	if way := j.manager().OwnWay(etcdunit.Recover); way != "" {
		return " Only if too many members are permanently lost: " + way
	}
	return " " + j.manager().Advice() + "."
}
