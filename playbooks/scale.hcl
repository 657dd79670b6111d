# Grows a cluster. For each new host, join-member.hcl takes the steps of the CoreOS guide:
#   1. Add the member.
#   2. Keep the response.
#   3. Write it into the drop-in, and start etcd.
#   4. Check the health of the cluster.
playbook "scale" {
  language    = 1
  version     = "1.0.0"
  description = "Grow a healthy cluster by one or more members, one at a time."
}

headline {
  text     = "grow from ${task.before.count} to ${local.size} members, one at a time"
  way_back = "`etcdplay run remove-member --var member=${join(",", var.new[*].name)}`"
}

variable "new" {
  type        = list(host)
  description = "The hosts to add as members, in this order. They must be in the inventory, and have etcd unless the inventory has an install block."

  validation {
    condition     = length(var.new) > 0
    error_message = "Name at least one host: --var new=node4,node5."
  }

  validation {
    condition     = length(distinct(var.new[*].name)) == length(var.new)
    error_message = "A host is listed twice: ${join(", ", var.new[*].name)}."
  }
}

include "join/options" {}

locals { size = task.before.count + length(var.new) }

phase "survey" {
  description = "Check the cluster and the new hosts."
  on_each     = var.new

  task "etcd_members" "before" {}
  task "etcd_health" "before_health" {}
  include "scale/checks" {}

  # Installs user, binary, unit and certificates on a host that lacks them, if the inventory allows it.
  include "prepare/hosts" {}
}

phase "grow" {
  description = "Add one host at a time; each must be a healthy voter before the next is added."

  # 1. to 3.
  task "playbook" "join" {
    for_each = var.new
    source   = "join-member.hcl"
    with = {
      new                = each.value
      as_learner         = var.as_learner
      set_old_data_aside = var.set_old_data_aside
      health_timeout     = var.health_timeout
      linked_log         = task.settings[each.value.name].log_linked ? task.settings[each.value.name].wal_dir : ""
    }
  }
}

phase "prove" {
  description = "Check that every member is healthy and has the same data."

  # 4. etcdctl cluster-health
  task "etcd_health" "proof" {
    endpoints = concat(cluster.endpoints, flatten(var.new[*].member.client_urls))
    wait_for  = "healthy"
    hash      = true
    timeout   = var.health_timeout
  }
}

include "size" {}

output "member_ids" {
  value       = { for name, r in task.join : name => r.member_id }
  description = "The IDs of the new members, hex, by host."
}

output "first_member" {
  value       = task.before.count > 1 ? null : "If the first member is still set to start a new cluster, it would start an empty one after a loss of its data. To rule that out: `etcdplay run configure --var set=initial-cluster-state=existing`"
  description = "What to do about the settings of a member that was alone; null if there were several."
}

output "inventory_members" {
  value = etcd::inventory_members(cluster.members[*].name, concat(task.before_health.members[*].host, var.new[*].name))
}
