package check

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/staticpod"
)

// isPod reports whether the inventory names a static pod for the host, and not a unit.
func (h *HostFacts) isPod() bool { return !etcdunit.TraitsOf(h.Unit).IsUnit }

// pod returns the files of the host's static pod; zero if it has none.
func (h *HostFacts) pod() staticpod.Pod {
	if h.more == nil {
		return staticpod.Pod{}
	}
	return h.more.pod
}

// describeParked says which manifests kubelet does not see; "" if it sees all.
func (h *HostFacts) describeParked() string {
	var all []string
	p := h.pod()
	if p.Parked && p.File == "" {
		all = append(all, p.Path()+" is missing")
	} else if p.Parked {
		all = append(all, "the manifest of etcd was moved to "+p.File)
	}
	if p.IsServerParked() {
		all = append(all, "the manifest of the API server was moved to "+p.ServerFile)
	}
	return strings.Join(all, ", and ")
}

// judgePods is for the manifests of kubeadm. One that is parked, of a member that is down, is in the finding
// on that member.
func (j *judge) judgePods() {
	for i := range j.Hosts {
		h := &j.Hosts[i]
		if p := h.pod(); len(p.Rivals) > 0 {
			j.add(Warning, "second-manifest", h.Host,
				fmt.Sprintf("On %s, kubelet also reads %s as a manifest, for a pod that already has one. kubelet may start the pod from that file, even after an edit or a stop.", h.Host, prose.List(p.Rivals)),
				"Move the file out of the manifest directory. If kubelet is using it, this restarts the pod, so do it on one node at a time.",
				j.onHost(h.Host, slices.Concat([]string{"mv", "--backup=numbered"}, p.Rivals, []string{path.Dir(p.Dir) + "/"})...)).require(NeedSettings, h.Host)
		}
		m := j.Cluster.OnHost(h.Host)
		if h.describeParked() == "" || m == nil || m.Health != world.Healthy || h.State == "deactivating" || h.pod().File == "" {
			continue
		}
		cause := fmt.Sprintf("On %s, %s.", h.Host, h.describeParked())
		if h.pod().Parked {
			cause += " etcd still serves, but kubelet may stop it at any time, and will not start it again."
		}
		if run := j.findHolder(h); run != nil {
			j.add(Warning, "manifest-parked", h.Host, cause, "Resume run "+run.ID+", which moved the manifest.").offer(j.continueRun(*run)...)
		} else {
			j.add(Warning, "manifest-parked", h.Host, cause, "Move the manifest back.").offer(j.startMembers(h.Host))
		}
	}
}

// judgeFoundingPods is for manifests with which a node without data founds a cluster of its own. kubeadm writes
// such ones for the first node, and at each upgrade for all, so this is only a note.
func (j *judge) judgeFoundingPods() {
	var hosts []string
	for _, h := range j.Hosts {
		if h.NewCluster != "" && h.Alone && j.Cluster.OnHost(h.Host) != nil {
			hosts = append(hosts, h.Host)
		}
	}
	if len(hosts) == 0 || len(j.Cluster.Members) < 2 || !j.hasQuorum() {
		return
	}
	vars := []string{"set=initial-cluster-state=existing"}
	if len(hosts) < len(j.Hosts) {
		vars = append(vars, "members="+listHosts(hosts))
	}
	j.add(Note, "initial-cluster-state-new", j.names(hosts),
		fmt.Sprintf("On %s, etcd would bootstrap a new, empty cluster if its data were lost, and the API server there would use that cluster. "+
			"This is how kubeadm writes the manifest.", j.names(hosts)),
		"Move etcd.yaml out of kubelet's manifest directory before one of these nodes starts with an empty disk. "+
			"Or change the setting, which restarts etcd there, and lasts until the next kubeadm upgrade.",
	).offer(j.upkeep("configure", vars...))
}
