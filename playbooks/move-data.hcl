playbook "move-data" {
  language    = 1
  version     = "1.0.0"
  description = "Move the data of all members to another directory or disk, one at a time, the leader last. If a member does not come back, it returns to its old directory and the run stops."
}

headline {
  text          = "move the data of ${length(plan.hosts)} of ${task.before.count} members to ${local.to}, one at a time"
  way_back      = "run move-data with the old directory, which the plan shows"
  nothing_to_do = "the members have their data in ${local.to} already"
}

include "move-data/options" {}

locals {
  # The hosts for which the inventory states a data_dir that is no longer right.
  stated     = [for name, r in task.move : name if r.inventory]
  is_for_all = length(local.hosts) == task.before.count
  blocks     = local.is_for_all ? "the cluster block, and in no member block" : "the member block of ${join(", ", local.stated)}"
}

phase "survey" {
  description = "Check that every member is healthy."
  on_all      = local.hosts

  include "restart/all-members" {}

  # An alarm does not matter: a larger disk may be what a full database needs.
  task "assert" "all_serve" {
    locked        = true
    condition     = length(local.down) == 0
    error_message = "No data was moved, because not every member is healthy: ${join("; ", task.before_health.problems)}."
  }

  # A member that could not start with its current files would not come back with them either.
  task "etcd_flags" "flags" {}

  include "restart/certificates" {}
}

phase "move" {
  description = "Move the data of one member at a time; each must be healthy again before the next."

  task "playbook" "move" {
    for_each = local.order
    source   = "move-data-member.hcl"
    with = {
      member         = each.value
      to             = var.to
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
      copy_timeout   = var.copy_timeout
    }
  }
}

output "moved" {
  value       = [for name, r in task.move : name if r.moved]
  description = "The hosts whose data was moved."
}

output "inventory" {
  value       = length(local.stated) == 0 ? null : "Correct the inventory now: write data_dir = \"${local.to}\" in ${local.blocks}."
  description = "What to change in the inventory; null if it does not state the old directory."
}

output "inventory_data_dirs" {
  value       = length(local.stated) == 0 ? null : { for h in local.hosts : h.name => local.to }
  description = "The data directories from now on, by host; null if the inventory needs no correction."
}
