package etcdunit

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/jobs"
)

// OwnWay says in sentences how a job is done with this tool, which playbooks then must not do. It is "" if they
// may. Commands are in backquotes.
func (m Manager) OwnWay(job jobs.Job) string {
	switch {
	case m.Name == "":
		return ""
	case job == jobs.EnableTLS:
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

func kubeadmWay(job jobs.Job) string {
	const join = "On a control plane node, `kubeadm init phase upload-certs --upload-certs` prints a key, and " +
		"`kubeadm token create --print-join-command --certificate-key KEY` prints the `kubeadm join` command for the new node, which adds its member itself. " +
		"Then add that host to members in the inventory."
	switch job {
	case jobs.EnableAuth:
		return "Leave authentication off. kubeadm admits only clients with a certificate from etcd's own CA, and it has no users in etcd: " +
			"the API servers, `kubeadm join` and `kubeadm upgrade` would be refused."
	case jobs.Upgrade:
		return "kubeadm upgrades etcd with Kubernetes: `kubeadm upgrade plan` and `kubeadm upgrade apply VERSION` on the first node, then `kubeadm upgrade node` on the other nodes, one at a time. " +
			"Take a backup first: " + advice.Run("backup") + "."
	case jobs.Downgrade:
		return "kubeadm chooses the etcd version, and does not downgrade it. `kubeadm upgrade` has left the previous manifest and a copy of the data in /etc/kubernetes/tmp on each node."
	case jobs.AddNode:
		return join
	case jobs.ReplaceNode:
		return "Remove the lost node with " + advice.Run("remove-member", "member=HOST", "lost=true", "allow_no_tolerance=true") + " and `kubectl delete node NAME`. " + join
	case jobs.MoveCluster:
		return "Add the new nodes first. " + join + " When they serve, remove the old nodes one at a time: " +
			"`kubeadm reset` there removes its member and deletes its data. Then run `kubectl delete node NAME`, and take that host out of members."
	case jobs.MoveNode:
		return "The address is also in the node's certificates, so one node at a time leaves and joins again: `kubeadm reset` there removes its member and deletes its data. " + join
	case jobs.RotateCA:
		return "kubeadm signs with /etc/kubernetes/pki/etcd/ca.key on each node, and the API servers trust that CA too. " +
			"Change both as https://kubernetes.io/docs/tasks/tls/manual-rotation-of-ca-certificates/ says. " +
			"To renew the certificates with the same CA: " + advice.Run("renew-certificates") + "."
	case jobs.Bootstrap:
		return "`kubeadm init --control-plane-endpoint ADDRESS --upload-certs` creates the first node, and prints the `kubeadm join` command for the others. " +
			"To rebuild a lost cluster, put its /etc/kubernetes/pki back before that, and restore a backup afterwards."
	}
	return ""
}

// rancherWay is for k3s and RKE2, which write etcd's settings at each start.
func rancherWay(job jobs.Job) string {
	const (
		remove = "`kubectl delete node NAME` also removes the member. "
		join   = "with server and token in /etc/rancher/TOOL/config.yaml"
		reset  = "Stop all servers with STOP. On one server, run `TOOL server --cluster-reset%s`, then `systemctl start UNIT`. " +
			"On the others, move /var/lib/rancher/TOOL/server/db away, and start them."
	)
	switch job {
	case jobs.EnableAuth:
		return "Leave authentication off. " +
			"TOOL admits only clients with a certificate from etcd's own CA, and it has no users in etcd: its servers would be refused."
	case jobs.Restart:
		return "Run `systemctl restart UNIT` on one server at a time, and wait until " + advice.Inline("check") + " finds all members serving."
	case jobs.Configure:
		return "Add the flag to etcd-arg in /etc/rancher/TOOL/config.yaml, then run `systemctl restart UNIT` on one server at a time."
	case jobs.Remove:
		return remove + "Then stop that server with STOP, and disable UNIT."
	case jobs.Replace:
		return remove + "Stop that server with STOP. Move /var/lib/rancher/TOOL/server/db away, and start it " + join + ": it joins again."
	case jobs.ReplaceNode:
		return remove + "Install TOOL as a server on the new machine, " + join + ". Then correct members in the inventory."
	case jobs.MoveCluster:
		return "First install TOOL as a server on one new machine at a time, " + join + ": it adds its member itself. " +
			"When the new members serve, remove the old servers one at a time. " + remove + "Stop that server with STOP. Then correct members in the inventory."
	case jobs.MoveNode:
		return "One server at a time leaves and joins again. " + remove + "Stop that server with STOP. Move /var/lib/rancher/TOOL/server/db away, change its address, and start it " + join + "."
	case jobs.AddNode:
		return "Install TOOL as a server on the new machine, " + join + ": it adds its member itself. Then add that host to members in the inventory."
	case jobs.Bootstrap:
		return "The first server of TOOL bootstraps the cluster, in k3s with --cluster-init. The others join " + join + "."
	case jobs.Restore:
		return strings.Replace(reset, "%s", " --cluster-reset-restore-path=FILE", 1) +
			" The restore needs the server token from the time of the snapshot. It does not raise the revision, so restart whatever watches Kubernetes."
	case jobs.Recover:
		return strings.Replace(strings.Replace(reset, "%s", "", 1), "On one server,", "On the server with the newest data,", 1)
	case jobs.Renew:
		return "Work on one server at a time. Stop it with STOP. Run `TOOL certificate rotate --service etcd`, and then `systemctl start UNIT`."
	case jobs.RotateCA:
		return "Load the new CA certificates with `TOOL certificate rotate-ca --path=DIR`, then run `systemctl restart UNIT` on one server at a time."
	case jobs.Upgrade:
		return "Upgrade TOOL on one server at a time, which also upgrades etcd."
	case jobs.Downgrade:
		return "Install the previous version of TOOL on all servers, and restore a snapshot from before the upgrade with `TOOL server --cluster-reset --cluster-reset-restore-path=FILE`."
	}
	return ""
}
