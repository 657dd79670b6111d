playbook "defrag" {
  language    = 1
  version     = "1.0.0"
  description = "Return unused space of the database files to the disk, one member at a time, the leader last."
}

headline {
  text          = "${var.keep_revisions == null ? "" : "remove old revisions, and "}defragment ${length(local.order)} of ${length(task.space.members)} members, one at a time${var.offline ? ", each while it is stopped" : ""}"
  way_back      = var.keep_revisions == null ? "none is needed${var.offline ? ": if its defragmentation fails, a member is started again" : ""}" : "none: removed revisions are gone"
  nothing_to_do = "each member has less than ${var.min_free} of unused space; --var min_free=0 defragments all members"
}

variable "members" {
  type        = list(host)
  default     = null
  description = "The hosts whose members are defragmented. Default: all members of the running cluster."

  needs_elements = true
}

variable "min_free" {
  default     = "100MiB"
  description = "Skip members whose database file has less unused space than this. With 0, all are defragmented."
}

variable "keep_revisions" {
  type        = number
  default     = null
  description = "First remove the history of all keys except this many revisions. Watches and reads of older revisions then fail. Default: the history stays. Kubernetes removes it by itself."
}

include "offline" {}
include "restart/options" {}

locals {
  voters = [for m in task.before_health.members : m if !m.learner]
  spare  = etcd::tolerance(length(local.voters))

  # Named by host, or by ID if the member is not in the inventory. etcd cannot defragment learners.
  all    = [for m in task.space.members : merge(m, { name = m.host == "" ? m.id : m.host }) if !m.learner]
  chosen = [for m in local.all : m if var.members == null || contains(coalesce(var.members, [])[*].name, m.name)]

  # How much a compaction frees is known only after it.
  worth = [for m in local.chosen : m if var.keep_revisions != null || m.free >= parse_size(var.min_free)]
  order = concat([for m in local.worth : m if !m.leader], [for m in local.worth : m if m.leader])

  too_few_voters = "The cluster has only ${length(local.voters) == 1 ? "one voter" : "two voters, and needs both"}"
}

phase "survey" {
  description = "Check that every member is healthy, and read how much space is unused."

  task "etcd_health" "before_health" {}

  # Alarms do not matter: a full database is a common reason for a defragmentation.
  task "assert" "all_serve" {
    locked        = true
    condition     = alltrue(local.voters[*].serves)
    error_message = "Nothing was changed, because not every member is healthy: ${join("; ", task.before_health.problems)}."
  }

  task "etcd_space" "space" {}

  task "assert" "are_members" {
    condition     = var.members == null || length(local.chosen) == length(coalesce(var.members, []))
    error_message = "These hosts have no voting member: ${join(", ", setsubtract(coalesce(var.members, [])[*].name, local.chosen[*].name))}. etcd cannot defragment learners."
  }

  task "assert" "keeps_quorum" {
    condition     = var.allow_downtime || local.spare > 0 || length(local.order) == 0
    error_message = "${local.too_few_voters}, so it is unavailable while a member is defragmented, which takes up to about 12 s for each GiB in use. To accept that, use --var allow_downtime=true."
  }
}

phase "defragment" {
  description = "Defragment one member at a time; each must be healthy again before the next."
  when        = length(local.order) > 0

  task "etcd_compact" "compact" {
    when = var.keep_revisions != null
    keep = var.keep_revisions
  }

  task "playbook" "defragment" {
    for_each = local.order
    source   = "defrag-member.hcl"
    with = {
      id             = each.value.id
      min_free       = var.keep_revisions == null ? "0" : var.min_free
      offline        = var.offline
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

output "freed" {
  value       = { for name, r in task.defragment : name => format_size(r.freed) }
  description = "How much smaller each database file is now."
}

output "pause" {
  value       = { for name, r in task.defragment : name => r.pause }
  description = "How long each member served no clients."
}

output "stall" {
  value       = var.offline ? null : { for name, r in task.defragment : name => r.stall }
  description = "The longest time that a write had to wait during each defragmentation, which is that of a write to the member itself. Null with offline: a stopped member keeps no write waiting."
}

output "skipped" {
  value       = { for m in local.chosen : m.name => "${format_size(m.free)} unused" if !contains(local.order[*].name, m.name) }
  description = "The members that were skipped, because they have less unused space than min_free."
}
