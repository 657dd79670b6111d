package etcdunit

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
)

// Job is what a run does to a cluster, as far as a Manager may have its own way for it.
type Job string

const (
	NoJob       Job = "none" // it changes neither the members nor how they are run
	Restart     Job = "restart"
	Configure   Job = "configure"
	Replace     Job = "replace" // on the same host
	Remove      Job = "remove"
	Restore     Job = "restore"
	Recover     Job = "recover"
	Upgrade     Job = "upgrade"
	Downgrade   Job = "downgrade"
	AddNode     Job = "add node"
	ReplaceNode Job = "replace node"
	MoveNode    Job = "move node" // to another address
	Bootstrap   Job = "bootstrap"
	EnableAuth  Job = "enable auth"
	Renew       Job = "renew" // certificates
	RotateCA    Job = "rotate ca"
	EnableTLS   Job = "enable TLS"
	MoveCluster Job = "move cluster" // to new machines, while the old ones serve
)

// jobs has every shipped playbook, for advice that names a playbook and does not load it. A plan derives the job from
// the playbook's tasks instead. Tests hold that both agree.
var jobs = map[Job][]string{
	NoJob: {
		"backup", "defrag", "defrag-member", "disarm-alarm", "end-downgrade", "free-space", "move-leader", "promote-member", "prune-backups",
		"purge", "schedule", "snapshot-v3", "leave-member", "stop-stray", "rolling-reboot", "reboot-member", "disable-auth", "restore-keys",
		"stop-member",
	},
	Restart:   {"rolling-restart", "restart-member", "start-member"},
	Configure: {"configure", "configure-member", "enable-jwt", "move-data", "move-data-member"},
	Replace:   {"replace-member", "join-member"},
	Remove:    {"remove-member"},
	Restore:   {"restore-v3", "undo-restore"},
	Recover:   {"recover-quorum-v3", "force-new-cluster-v2"},
	Upgrade:   {"upgrade", "upgrade-check", "upgrade-member", "upgrade-release", "match-version"},
	Downgrade: {"downgrade"},
	AddNode:   {"scale", "provision-member", "join-member-v2", "clear-package", "prepare-host"},
	MoveNode:  {"change-address", "change-address-member"},
	Bootstrap: {"bootstrap"},

	EnableAuth: {"enable-auth"},
	Renew:      {"renew-certificates", "certificates-member"},
	RotateCA:   {"rotate-ca", "authority-member"},

	MoveCluster: {"move-cluster"},
	EnableTLS:   {"enable-tls", "enable-tls-member", "first-certificates"},
}

// FindJob returns the job of a shipped playbook; "" for another one. vars has the values that are not empty, as
// they are typed, and members the hosts of the inventory's members.
func FindJob(playbook string, vars map[string]string, members []string) Job {
	switch {
	case playbook == "replace-member" && vars["replacement"] != "" && vars["replacement"] != vars["failed"]:
		if vars["even_if_healthy"] == "true" {
			return MoveCluster
		}
		return ReplaceNode
	case playbook == "join-member" && !slices.Contains(members, vars["new"]):
		return AddNode
	case playbook == "remove-member" && (vars["lost"] == "true" || vars["member"] == ""): // which changes no host
		return NoJob
	case playbook == "leave-member" && vars["host"] != "":
		return Remove
	}
	for job, playbooks := range jobs {
		if slices.Contains(playbooks, playbook) {
			return job
		}
	}
	return ""
}

// OwnWay says in sentences how a job is done with this tool, which playbooks then must not do. It is "" if they
// may. Commands are in backquotes.
func (m Manager) OwnWay(job Job) string {
	switch {
	case m.Name == "":
		return ""
	case job == EnableTLS:
		return m.Name + " manages etcd's certificates itself, and always uses TLS for clients and peers."
	case m.Name == "kubeadm":
		return kubeadmWay(job)
	}
	unit, stop := "k3s", "`systemctl stop k3s`"
	if m.Name == "rke2" {
		unit, stop = "rke2-server", "`rke2-killall.sh`, since etcd keeps running when rke2-server is stopped"
	}
	return strings.NewReplacer("TOOL", m.Name, "UNIT", unit, "STOP", stop).Replace(rancherWay(job))
}

func kubeadmWay(job Job) string {
	const join = "On a control plane node, `kubeadm init phase upload-certs --upload-certs` prints a key, and " +
		"`kubeadm token create --print-join-command --certificate-key KEY` prints the `kubeadm join` command for the new node, which adds its member itself. " +
		"Then add that host to members in the inventory."
	switch job {
	case EnableAuth:
		return "Leave authentication off. kubeadm admits only clients with a certificate from etcd's own CA, and it has no users in etcd: " +
			"the API servers, `kubeadm join` and `kubeadm upgrade` would be refused."
	case Upgrade:
		return "kubeadm upgrades etcd with Kubernetes: `kubeadm upgrade plan` and `kubeadm upgrade apply VERSION` on the first node, then `kubeadm upgrade node` on the other nodes, one at a time. " +
			"Take a backup first: " + advice.Run("backup") + "."
	case Downgrade:
		return "kubeadm chooses the etcd version, and does not downgrade it. `kubeadm upgrade` has left the previous manifest and a copy of the data in /etc/kubernetes/tmp on each node."
	case AddNode:
		return join
	case ReplaceNode:
		return "Remove the lost node with " + advice.Run("remove-member", "member=HOST", "lost=true", "allow_no_tolerance=true") + " and `kubectl delete node NAME`. " + join
	case MoveCluster:
		return "Add the new nodes first. " + join + " When they serve, remove the old nodes one at a time: " +
			"`kubeadm reset` there removes its member and deletes its data. Then run `kubectl delete node NAME`, and take that host out of members."
	case MoveNode:
		return "The address is also in the node's certificates, so one node at a time leaves and joins again: `kubeadm reset` there removes its member and deletes its data. " + join
	case RotateCA:
		return "kubeadm signs with /etc/kubernetes/pki/etcd/ca.key on each node, and the API servers trust that CA too. " +
			"Change both as https://kubernetes.io/docs/tasks/tls/manual-rotation-of-ca-certificates/ says. " +
			"To renew the certificates with the same CA: " + advice.Run("renew-certificates") + "."
	case Bootstrap:
		return "`kubeadm init --control-plane-endpoint ADDRESS --upload-certs` creates the first node, and prints the `kubeadm join` command for the others. " +
			"To rebuild a lost cluster, put its /etc/kubernetes/pki back before that, and restore a backup afterwards."
	}
	return ""
}

// rancherWay is for k3s and RKE2, which write etcd's settings at each start.
func rancherWay(job Job) string {
	const (
		remove = "`kubectl delete node NAME` also removes the member. "
		join   = "with server and token in /etc/rancher/TOOL/config.yaml"
		reset  = "Stop all servers with STOP. On one server, run `TOOL server --cluster-reset%s`, then `systemctl start UNIT`. " +
			"On the others, move /var/lib/rancher/TOOL/server/db away, and start them."
	)
	switch job {
	case EnableAuth:
		return "Leave authentication off. " +
			"TOOL admits only clients with a certificate from etcd's own CA, and it has no users in etcd: its servers would be refused."
	case Restart:
		return "Run `systemctl restart UNIT` on one server at a time, and wait until " + advice.Inline("check") + " finds all members serving."
	case Configure:
		return "Add the flag to etcd-arg in /etc/rancher/TOOL/config.yaml, then run `systemctl restart UNIT` on one server at a time."
	case Remove:
		return remove + "Then stop that server with STOP, and disable UNIT."
	case Replace:
		return remove + "Stop that server with STOP. Move /var/lib/rancher/TOOL/server/db away, and start it " + join + ": it joins again."
	case ReplaceNode:
		return remove + "Install TOOL as a server on the new machine, " + join + ". Then correct members in the inventory."
	case MoveCluster:
		return "First install TOOL as a server on one new machine at a time, " + join + ": it adds its member itself. " +
			"When the new members serve, remove the old servers one at a time. " + remove + "Stop that server with STOP. Then correct members in the inventory."
	case MoveNode:
		return "One server at a time leaves and joins again. " + remove + "Stop that server with STOP. Move /var/lib/rancher/TOOL/server/db away, change its address, and start it " + join + "."
	case AddNode:
		return "Install TOOL as a server on the new machine, " + join + ": it adds its member itself. Then add that host to members in the inventory."
	case Bootstrap:
		return "The first server of TOOL bootstraps the cluster, in k3s with --cluster-init. The others join " + join + "."
	case Restore:
		return strings.Replace(reset, "%s", " --cluster-reset-restore-path=FILE", 1) +
			" The restore needs the server token from the time of the snapshot. It does not raise the revision, so restart whatever watches Kubernetes."
	case Recover:
		return strings.Replace(strings.Replace(reset, "%s", "", 1), "On one server,", "On the server with the newest data,", 1)
	case Renew:
		return "Work on one server at a time. Stop it with STOP. Run `TOOL certificate rotate --service etcd`, and then `systemctl start UNIT`."
	case RotateCA:
		return "Load the new CA certificates with `TOOL certificate rotate-ca --path=DIR`, then run `systemctl restart UNIT` on one server at a time."
	case Upgrade:
		return "Upgrade TOOL on one server at a time, which also upgrades etcd."
	case Downgrade:
		return "Install the previous version of TOOL on all servers, and restore a snapshot from before the upgrade with `TOOL server --cluster-reset --cluster-reset-restore-path=FILE`."
	}
	return ""
}
