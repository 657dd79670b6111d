playbook "move-leader" {
  language    = 1
  version     = "1.0.0"
  description = "Let another member lead the cluster, for example before a host is rebooted."
}

headline {
  text          = var.to == null ? "let another member lead" : "let ${coalesce(var.to, localhost).name} lead"
  nothing_to_do = "the leadership need not move"
}

variable "to" {
  type        = host
  default     = null
  description = "The host whose member becomes the leader. Default: the voter with the highest raft index."
}

variable "from" {
  type        = host
  default     = null
  description = "The host whose member must not lead. Nothing is done if another one leads. Default: the current leader."
}

locals {
  to   = var.to == null ? null : etcd::member_for(task.before.members, var.to)
  from = var.from == null ? null : etcd::member_for(task.before.members, var.from)

  given     = concat(var.to == null ? [] : [var.to], var.from == null ? [] : [var.from])
  strangers = [for h in local.given : h.name if etcd::member_for(task.before.members, h) == null]
}

phase "survey" {
  description = "Find the members."

  task "etcd_members" "before" {}

  task "assert" "are_members" {
    condition     = length(local.strangers) == 0
    error_message = "No member of the running cluster has the peer URL of ${join(", ", local.strangers)}. It has these members: ${join(", ", task.before.members[*].name)}."
  }
}

phase "move" {
  description = "Move the leadership, and wait until all members know the new leader."

  task "etcd_move_leader" "move" {
    from = var.from == null ? null : local.from.id
    to   = var.to == null ? null : local.to.id
  }
}

output "leader" {
  value       = task.move.to
  description = "The name of the member that leads now."
}

output "stall" {
  value       = task.move.stall
  description = "The longest time that a write had to wait meanwhile, such as 120ms."
}
