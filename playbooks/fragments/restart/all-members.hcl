# Finds the hosts for a job that takes one member at a time: local.hosts, and local.order with the leader last.
variable "members" {
  type        = list(host)
  default     = null
  description = "The hosts to work on. Default: those of all members of the cluster."

  needs_elements = true

  validation {
    condition     = length(distinct(coalesce(var.members, []))) == length(coalesce(var.members, []))
    error_message = "A host is listed twice: ${join(", ", coalesce(var.members, [])[*].name)}."
  }
}

locals {
  inventory = [for name, h in host : h if name != "localhost"]
  hosts     = coalesce(var.members, [for h in local.inventory : h if etcd::member_for(task.before.members, h) != null])
  order     = etcd::leader_last(local.hosts, task.before_health)
  members   = { for h in local.hosts : h.name => etcd::member_for(task.before.members, h) }
  voters    = [for m in task.before_health.members : m if !m.learner]
  down      = [for m in local.voters : m if !m.serves]
  left_out  = [for m in task.before_health.members : m.name == "" ? m.id : m.name if m.host == ""]
}

task "etcd_members" "before" {}
task "etcd_health" "before_health" {}

task "assert" "are_members" {
  condition     = alltrue([for name, m in local.members : m != null])
  error_message = "No member of the running cluster has the peer URLs of ${join(", ", [for name, m in local.members : name if m == null])}. Correct the inventory, or name the hosts: --var members=HOST,HOST."
}

task "assert" "none_left_out" {
  condition     = var.members != null || length(local.hosts) == task.before.count
  error_message = "These members are not in the inventory, and would be left out: ${join(", ", local.left_out)}. Add them, or name the hosts: --var members=${join(",", local.hosts[*].name)}."
}
