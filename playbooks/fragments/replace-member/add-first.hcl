# A healthy member that is replaced on another host stays until the new one votes.
variable "add_first" {
  type        = bool
  default     = null
  description = "If all members are healthy and the replacement is another host, remove the old member only when the new one votes. Default: true, unless a site playbook adds, changes or drops tasks."
}

locals {
  # The tasks of a site may rely on the order of the phases.
  choices = [
    local.reused ? "the host is the same" : "",
    var.add_first == false ? "add_first is false" : "",
    var.add_first == null && run.extended ? "a site playbook has changed the tasks, and add_first is not set" : "",
  ]
  obstacles            = etcd::why_remove_first(task.before_health, local.old.name, local.target.member.name)
  against_adding_first = concat(compact(local.choices), local.obstacles)
  can_add_first        = length(local.against_adding_first) == 0

  # A resumed run reads the health again, and has to keep the order.
  adds_first = task.step_down.status == "ok"

  # For the headline, if the operator may expect either order.
  place = local.reused ? "the same host" : local.target.name
  order = (
    local.can_add_first
    ? ", which joins first. Clients then need the endpoints ${local.for_clients}"
    : var.add_first == true || !local.reused && contains(local.serving, local.old.id)
    ? ". The old member is removed first, since ${join(" and ", local.against_adding_first)}"
    : ""
  )
  arriving = [local.target]
}

include "client-endpoints" {}

phase "leave" {
  description = "Remove the old member, now that the new one votes."
  when        = local.adds_first

  task "playbook" "old_last" {
    source = "leave-member.hcl"
    with = {
      id             = local.old.id
      endpoints      = local.new_endpoints
      health_timeout = var.health_timeout
      keep_tolerance = etcd::tolerance(task.before.count)
    }
  }
}
