// Package jobs says what each shipped playbook does to a cluster, for check, repair and apply, which name a playbook
// without loading it. It must not know the tasks of a playbook. Begin reading at Describe.
package jobs

import "slices"

// Job is what a run does to a cluster, as far as a tool that manages etcd, such as kubeadm, may have its own way for it.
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

// Find returns the job of a shipped playbook; "" for another one. vars has the values that are not empty, as
// they are typed, and members the hosts of the inventory's members.
func Find(playbook string, vars map[string]string, members []string) Job {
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
	return Describe(playbook).Job
}
