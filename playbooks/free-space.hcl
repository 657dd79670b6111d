playbook "free-space" {
  language    = 1
  version     = "1.0.0"
  description = "Make a cluster with a full database accept writes again, and list the keys that filled it."
}

headline {
  text     = "remove old revisions, and defragment${local.blocked ? ", so that the cluster accepts writes again" : ""}"
  way_back = "none: removed revisions are gone. The current values stay"
}

variable "keep_revisions" {
  default     = 0
  description = "How many revisions before the current one can still be read and watched afterwards. Older ones are removed permanently; the current value of each key stays."
}

variable "min_free" {
  default     = "100MiB"
  description = "After the cluster accepts writes again, also defragment the members that have at least this much unused space. Those whose database was nearly full are always defragmented."
}

include "offline" {}
include "restart/options" {}

locals {
  voters  = [for m in task.before_health.members : m if !m.learner]
  blocked = length([for a in task.before_health.alarms : a if endswith(a, ": NOSPACE")]) > 0

  # The problems of the cluster besides the alarm.
  other_problems = [for p in task.before_health.problems : p if !startswith(p, "alarm NOSPACE")]

  # Named by host, or by ID if the member is not in the inventory. etcd cannot defragment learners.
  members = [for m in task.before.members : merge(m, { name = m.host == "" ? m.id : m.host }) if !m.learner]
  order   = concat([for m in local.members : m if !m.leader], [for m in local.members : m if m.leader])

  # Only these keep the cluster from accepting writes. The others hardly grow as long as they have unused space.
  full  = [for m in task.before.members : m.id if m.quota == 0 ? local.blocked : m.size >= 0.9 * m.quota]
  near  = [for m in task.before.members : m.id if m.quota > 0 && m.size >= 0.75 * m.quota]
  still = [for m in task.room.members : m if m.quota > 0 && m.size >= 0.99 * m.quota]
  stuck = [for m in task.before.members : m.name if m.learner && m.quota > 0 && m.size >= 0.99 * m.quota]

  tight = [for m in task.after.members : m if m.quota > 0 && m.in_use >= 0.8 * m.quota]

  fillers = [for p in coalesce(task.fills_it.prefixes, []) : "${p.prefix} (${format_size(p.bytes)})"]
  largest = task.largest_before.status == "skipped" ? task.largest.prefixes : task.largest_before.prefixes
  advice  = task.largest_before.status == "skipped" ? task.largest.compaction_advice : task.largest_before.compaction_advice

  too_few_voters = "The cluster has only ${length(local.voters) == 1 ? "one voter" : "two voters, and needs both"}"
}

phase "survey" {
  description = "Check that every member serves, and read how full the databases are."

  task "etcd_health" "before_health" {}

  task "assert" "all_serve" {
    locked        = true
    condition     = var.allow_downtime || alltrue(local.voters[*].serves)
    error_message = "Nothing was changed, because not every member serves: ${join("; ", local.other_problems)}. If you cannot fix that now, use --var allow_downtime=true. That frees the space of the other members, but the cluster may be unavailable while one of them is defragmented."
  }

  task "assert" "keeps_quorum" {
    condition     = var.allow_downtime || etcd::tolerance(length(local.voters)) > 0
    error_message = "${local.too_few_voters}, so it is unavailable while a member is defragmented, which takes up to about 12 s for each GiB in use. To accept that, use --var allow_downtime=true."
  }

  task "etcd_space" "before" {}

  task "assert" "learners_have_room" {
    condition     = length(local.stuck) == 0
    error_message = "The database of ${join(", ", local.stuck)} is full, and etcd cannot defragment it, because it is a learner. Promote each learner with `etcdplay run promote-member --var member=HOST`, or remove it with remove-member, then start a new run."
  }

  # While writes are refused, this waits until they are accepted again.
  task "etcd_space" "largest_before" {
    when     = !local.blocked
    prefixes = true
  }

  # A compaction of revisions that a continuous backup has not stored would open a gap in it.
  task "etcd_backup_recorded" "recorded" {
    when = length(cluster.backups) > 0
    keep = var.keep_revisions
  }
}

phase "free" {
  description = "Remove the history, defragment the members that are full, the leader last, and disarm the alarm."

  task "etcd_compact" "compact" { keep = var.keep_revisions }

  task "playbook" "defragment_full" {
    for_each = local.order
    when     = contains(local.full, each.value.id)
    source   = "defrag-member.hcl"
    with = {
      id             = each.value.id
      offline        = var.offline
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  task "etcd_space" "room" {}

  # Then the current values fill the database, and somebody has to decide which keys can go.
  task "etcd_space" "fills_it" {
    when     = length(local.still) > 0
    prefixes = true
  }

  task "assert" "has_room" {
    condition     = length(local.still) == 0
    error_message = "The history is removed and the members are defragmented, but the current data still fills the quota on ${join(", ", local.still[*].name)}. The largest prefixes are ${join(", ", local.fillers)}. Raise the quota, for example with `etcdplay run configure --var set=quota-backend-bytes=8GiB`, or delete keys that are not needed. Then start a new run with `etcdplay run free-space`."
  }

  # Also proves that a write is accepted.
  task "etcd_disarm" "disarm" {}
}

phase "finish" {
  description = "Defragment the other members, and list the largest prefixes."

  task "playbook" "defragment" {
    for_each = local.order
    when     = !contains(local.full, each.value.id)
    source   = "defrag-member.hcl"
    with = {
      id             = each.value.id
      min_free       = contains(local.near, each.value.id) ? "0" : var.min_free
      offline        = var.offline
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }

  task "etcd_space" "after" {}

  task "etcd_space" "largest" {
    when     = task.largest_before.status == "skipped"
    prefixes = true

    # With the history that the compaction has removed: most often, it is what filled the database.
    since = task.compact.previous
  }
}

output "freed" {
  value = {
    for m in local.order :
    m.name => format_size(coalesce(task.defragment_full[m.name].freed, task.defragment[m.name].freed, 0))
  }
  description = "How much smaller each database file is now."
}

output "pause" {
  value = {
    for m in local.order :
    m.name => coalesce(task.defragment_full[m.name].pause, task.defragment[m.name].pause, "unknown")
  }
  description = "How long each member served no clients."
}

output "size" {
  value = {
    for m in task.after.members :
    m.name => "${format_size(m.size)}${m.quota == 0 ? "" : " of ${format_size(m.quota)}"}"
  }
  description = "How large each database is now, and how large it may become. If the two are close, raise the quota or delete keys."
}

output "largest_prefixes" {
  value       = [for p in local.largest : "${p.prefix}: ${format_size(p.written)} with old revisions, ${format_size(p.bytes)} without, in ${p.keys} ${p.keys == 1 ? "key" : "keys"}"]
  description = "What took the most space, with its history. If it fills the database again soon, look for the application that writes these keys."
}

output "compacted_to" {
  value       = task.compact.revision
  description = "Revisions before this one can no longer be read."
}

output "still_nearly_full" {
  value       = length(local.tight) == 0 ? null : "Soon the cluster will refuse writes again: current data takes ${floor(max([for m in local.tight : 100 * m.in_use / m.quota]...))} % of the quota on ${join(", ", local.tight[*].name)}. Raise the quota, for which `etcdplay check` shows the command, or delete keys that are not needed."
  description = "What to do if the databases are still nearly full, because current data fills them; null if there is enough free space."
}

output "no_compaction" {
  value       = local.advice == "" ? null : local.advice
  description = "How to keep the history from filling the database again; null if etcd or Kubernetes compacts it."
}
