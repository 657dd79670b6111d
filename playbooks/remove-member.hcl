playbook "remove-member" {
  language    = 1
  version     = "1.0.0"
  description = "Make a cluster smaller: remove one or more members, one at a time, the leader last."
}

headline {
  text     = "shrink from ${task.before.count} to ${task.before.count - length(local.leaving)} members, one at a time"
  way_back = "none: a removed member cannot return. scale adds a new one"
}

variable "member" {
  type        = list(host)
  default     = []
  description = "The hosts whose members are removed."

  validation {
    condition     = length(distinct(var.member[*].name)) == length(var.member)
    error_message = "A host is listed twice: ${join(", ", var.member[*].name)}."
  }
}

variable "id" {
  type        = list(string)
  default     = []
  description = "The IDs, hex, of members to remove. Only an ID can name a member that is not in the inventory."

  validation {
    condition     = alltrue([for id in var.id : can(etcd::member_id(id))])
    error_message = "Not the ID of a member: ${join(", ", [for id in var.id : id if !can(etcd::member_id(id))])}. An ID is hex, as `etcdctl member list` prints it."
  }

  validation {
    condition     = length(var.id) + length(var.member) > 0
    error_message = "Name at least one member: --var member=HOST, or --var id=ID if it is not in the inventory."
  }
}

variable "lost" {
  default     = false
  description = "The machines are lost: they are never contacted, and nothing is cleaned up on them."
}

variable "allow_no_tolerance" {
  default     = false
  description = "Allow a cluster that stops if one more member fails, such as one of two members."
}

variable "rejoin" {
  default     = false
  description = "The hosts will join again. They stay among the members in the inventory, and repair continues with them."
}

include "health-timeout" {}

locals {
  # A machine that is lost is never contacted.
  others    = [for h in cluster.members : h if !contains(var.member[*].name, h.name)]
  endpoints = var.lost && length(local.others) > 0 ? flatten(local.others[*].member.client_urls) : cluster.endpoints

  unknown = concat(
    [for h in var.member : h.name if etcd::member_for(task.before.members, h) == null],
    [for id in var.id : id if !contains(task.before.members[*].id, etcd::member_id(id))],
  )
  ids = concat([for h in var.member : etcd::member_for(task.before.members, h).id], [for id in var.id : etcd::member_id(id)])

  # Each member that leaves, under the name of its host, or under its ID if that is not in the inventory.
  placed  = etcd::with_hosts(task.before.members, host)
  leaving = [for m in local.placed : merge(m, { name = m.host == "" ? m.id : m.host }) if contains(local.ids, m.id)]
  hosts   = [for m in local.leaving : host[m.host] if m.host != "" && !var.lost]

  # What keeps etcdplay from cleaning up on the hosts.
  managed = [
    for name, s in task.settings : (
      s.manager == "kubeadm"
      ? "on ${name}, run `kubeadm reset`"
      : "on ${name}, which ${s.manager} manages, run `kubectl delete node ${name}`"
    ) if s.manager != ""
  ]
  unfit = flatten([for name, s in task.settings : [for p in s.problems : "on ${name}, ${p}"]])

  serving = [for m in task.before_health.members : m.id if m.serves]
  leader  = task.before_health.leader_id
  order   = etcd::removal_order(local.leaving, task.before_health)

  staying = [for m in task.before.members : m.id if !m.learner && !contains(local.ids, m.id)]

  # How many more voters may fail: now, and after the removal.
  spare_now = etcd::without(task.before_health.members, []).spare
  rest      = etcd::without(task.before_health.members, local.ids)

  # For the messages of the checks.
  member_names  = [for m in task.before.members : "${m.name == "" ? "a member that never started" : m.name} (${m.id})"]
  voters_left   = length(local.staying) == 1 ? "1 voter" : "${length(local.staying)} voters"
  why_no_quorum = local.rest.voters == 0 ? "No voter would be left" : "Too few of the remaining members serve: ${join("; ", task.before_health.problems)}"
  tolerance_advice = (
    length(local.rest.silent) == 0
    ? "Add another member first: `etcdplay run scale --var new=HOST`"
    : "First start or remove the members that are not serving: ${join(", ", local.rest.silent)}"
  )
  leader_advice = join("", [
    for m in local.leaving : " Before that, let another member lead: `etcdplay run move-leader --var from=${m.host}`."
    if m.id == local.leader
  ])
}

phase "survey" {
  description = "Check the cluster, and whether it stays safe without the members."

  task "etcd_members" "before" { endpoints = local.endpoints }

  task "assert" "are_members" {
    condition     = length(local.unknown) == 0
    error_message = "The running cluster has no such members: ${join(", ", local.unknown)}. It has: ${join(", ", local.member_names)}."
  }

  task "etcd_health" "before_health" { endpoints = local.endpoints }

  task "assert" "lost_are_silent" {
    condition     = !var.lost || !anytrue([for id in local.ids : contains(local.serving, id)])
    error_message = "${join(", ", [for m in local.leaving : m.name if contains(local.serving, m.id)])} still answers, so its machine is not lost. Leave out --var lost=true, so that etcd is stopped there; or, if you cannot log in there, switch the machine off first."
  }

  task "assert" "has_quorum" {
    locked        = true
    condition     = task.before_health.quorum
    error_message = "The cluster has no quorum (Q1), so no member can be removed. Wait a moment, or start members again. Only if too many are permanently lost, use restore-v3, or recover-quorum-v3 if there is no snapshot. Problems: ${join("; ", task.before_health.problems)}."
  }

  task "assert" "keeps_quorum" {
    locked        = true
    condition     = local.rest.spare >= 0
    error_message = "${local.why_no_quorum}. Nothing was removed."
  }

  task "assert" "stays_safe" {
    condition     = var.allow_no_tolerance || local.rest.spare > 0 || local.rest.spare >= local.spare_now
    error_message = "After the removal, the cluster would have ${local.voters_left}, and stop if one of them fails (Q10). ${local.tolerance_advice}. To continue anyway, use --var allow_no_tolerance=true."
  }
}

phase "hosts" {
  description = "Check the hosts of the members. Those of lost machines are never contacted."
  when        = length(local.hosts) > 0

  task "etcd_settings" "settings" {
    description = "etcd is stopped there first. If the machine is lost, or permanently switched off, use --var lost=true."

    on_all    = local.hosts
    moves_log = true
  }

  task "assert" "no_manager" {
    locked        = true
    condition     = length(local.managed) == 0
    error_message = "etcd is managed by another program, which removes the member itself: ${join("; ", local.managed)}.${local.leader_advice}"
  }

  task "assert" "settings_fit" {
    locked        = true
    condition     = length(local.unfit) == 0
    error_message = "Nothing was removed, because data could be moved wrongly: ${join("; ", local.unfit)}. Correct this, or the inventory."
  }
}

phase "remove" {
  description = "Remove one member at a time."

  task "playbook" "remove" {
    for_each = local.order
    source   = "leave-member.hcl"
    with = {
      id             = each.value.id
      host           = one([for h in local.hosts : h if h.name == each.value.host])
      wal_dir        = join("", [for name, s in task.settings : s.wal_dir if name == each.value.host])
      endpoints      = local.endpoints
      health_timeout = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that the remaining members serve."

  # Members that were down before are not waited for.
  task "etcd_health" "proof" {
    endpoints = local.endpoints
    wait_for  = "serving"
    as_before = task.before_health.members
    timeout   = var.health_timeout
  }
}

output "members" {
  value       = length(task.proof.members)
  description = "How many members the cluster has now."
}

output "old_data" {
  value       = { for name, r in task.remove : name => r.data if r.data != null }
  description = "Where the data directories were moved to. etcdplay purge removes them."
}

include "proved-tolerance" {}

output "inventory_members" {
  value = var.rejoin ? null : etcd::inventory_members(cluster.members[*].name, task.proof.members[*].host)
}
