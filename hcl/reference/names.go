package reference

import "github.com/etcdplay/etcdplay/hcl/eval"

// Name is something an expression can refer to.
type Name struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Doc  string `json:"doc"`
}

// Names lists what an expression of a playbook can refer to.
func Names() []Name {
	return []Name{
		{"var.NAME", "as declared in its variable block", "The value of a variable of the playbook."},
		{"local.NAME", "any", "A value from a locals block. It is evaluated where it is used."},
		{"host.NAME", "host", "A host of the inventory. Write host[\"NAME\"] if the name contains dots."},
		{"group.NAME", "list(host)", "The hosts of a group of the inventory, in the order given there."},
		{"cluster", eval.TypeText(eval.ClusterType), "The cluster that the run works on. In a task with a host, and in the locals that it uses, unit, env_file, data_dir, user and group are those of that host. cluster.on has them for each host. auth.username is empty without an auth block. client_cert_auth is null if the inventory says nothing about client certificates. client_cert_auth_implied is true if only a ca_file in server_tls requires them."},
		{"localhost", "host", "The machine that runs etcdplay."},
		{"task.NAME", "object with the results of its type, and status", "The results of an earlier task. If that task has for_each or on_each, a map of results by key or host name. status is \"ok\", \"skipped\" or \"failed\"."},
		{"each.key, each.value", "string, any", "In a task with for_each: the current element."},
		{"target", "host", "In a task with on or on_each: the host that the task runs on."},
		{"self", "object with the results of its type", "In a postcondition and in until of a retry block: the results of the task itself."},
		{"error.task, error.message", "string", "In a rescue block: the name of the task that failed, and its error message."},
		{"run", eval.TypeText(eval.RunType), "The current run: its ID, its start time, the user who started it, whether it is a rehearsal or a reproduction, whether a site playbook extends this playbook (is_extension) and has added, changed or dropped tasks (extended), the tasks and phases that it changes or adds a step after (relied_on, such as task.old), and the names of its tasks. They stay the same when the run is resumed."},
		{"path.playbook", "string", "The absolute path of the directory that has the file with this expression. A site playbook and its base can have different ones."},
	}
}
