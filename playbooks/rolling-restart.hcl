playbook "rolling-restart" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Restart the members of a healthy cluster one at a time, the leader last."
}

headline {
  text = "restart ${length(local.hosts)} of ${task.before.count} members, one at a time"
}

variable "members" {
  type        = list(host)
  default     = null
  nullable    = true
  description = "The hosts whose etcd is restarted. Default: all members of the cluster."

  validation {
    condition = (
      var.members == null
      || length(distinct(coalesce(var.members, [])[*].name)) == length(coalesce(var.members, []))
    )
    error_message = "A host is listed twice: ${join(", ", coalesce(var.members, [])[*].name)}."
  }
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart members even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long each member may take to be healthy again after its restart."
}

locals {
  inventory = [for name, h in host : h if name != "localhost"]
  hosts = (
    var.members == null
    ? [for h in local.inventory : h if etcd::member_for(task.before.members, h) != null]
    : var.members
  )
  members = { for h in local.hosts : h.name => etcd::member_for(task.before.members, h) }
  voters  = [for m in task.before_health.members : m if !m.learner]
  down    = [for m in local.voters : m if !m.serves]

  # How many voters may be stopped, and which are going to be.
  spare    = etcd::tolerance(length(local.voters))
  stopping = [for name, m in local.members : name if !m.learner]

  # What would keep a member from starting again.
  managed = [for name, s in task.settings : "${s.manager} on ${name}" if s.manager != ""]
  unfit   = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])

  # Learners first, since the quorum does not depend on them. Members are compared by ID, since two of them can have
  # the same name.
  order = concat(
    [for h in local.hosts : h if local.members[h.name].learner],
    [
      for h in local.hosts : h
      if !local.members[h.name].learner && local.members[h.name].id != task.before_health.leader_id
    ],
    [for h in local.hosts : h if local.members[h.name].id == task.before_health.leader_id],
  )

  # The members that are not in the inventory.
  left_out = [for m in task.before_health.members : m.name == "" ? m.id : m.name if m.host == ""]

  # Why the cluster cannot do without a member.
  too_few_voters = (
    length(local.voters) == 1 ? "The cluster has only one voter" : "The cluster has only two voters, and needs both"
  )

  # What to do if only one member is down, and its host is known.
  one_is_down = length(local.down) == 1 && alltrue([for m in local.down : m.host != ""])
  one_down_advice = !local.one_is_down ? "" : join(" ", [
    " To start that one again:",
    "`etcdplay run restart-member --var member=${join("", local.down[*].host)}`.",
  ])
}

phase "survey" {
  description = "Check that every member is healthy, and that each can start again."

  task "etcd_members" "before" {}

  task "etcd_health" "before_health" {}

  task "assert" "are_members" {
    condition = alltrue([for name, m in local.members : m != null])
    error_message = join(" ", [
      "No member of the running cluster has the peer URLs of",
      "${join(", ", [for name, m in local.members : name if m == null])}.",
      "Correct the inventory, or name the hosts to restart: --var members=HOST,HOST.",
    ])
  }

  task "assert" "none_left_out" {
    condition = var.members != null || length(local.hosts) == task.before.count
    error_message = join(" ", [
      "These members are not in the inventory, and would not be restarted: ${join(", ", local.left_out)}.",
      "Add them, or name the hosts to restart: --var members=${join(",", local.hosts[*].name)}.",
    ])
  }

  # An alarm does not matter: a full database is a common reason to restart with a higher quota.
  task "assert" "all_serve" {
    locked    = true
    condition = length(local.down) == 0
    error_message = join(" ", [
      "Nothing was restarted,",
      "because not every member is healthy: ${join("; ", task.before_health.problems)}.${local.one_down_advice}",
    ])
  }

  task "assert" "keeps_quorum" {
    condition = var.allow_downtime || local.spare > 0 || length(local.stopping) == 0
    error_message = join(" ", [
      "${local.too_few_voters}, so it serves nobody while a member restarts.",
      "To accept that, use --var allow_downtime=true.",
    ])
  }

  # Also proves that every host is reachable.
  task "etcd_settings" "settings" {
    on_each  = local.hosts
    parallel = 10
  }

  task "assert" "no_manager" {
    condition = length(local.managed) == 0
    error_message = join(" ", [
      "etcd belongs to another program, so only that may restart it: ${join(", ", local.managed)}.",
      "Restart it there on one host at a time, the leader last.",
      "Before each: `etcdplay run move-leader --var from=HOST`.",
    ])
  }

  # Otherwise a flag that an updated etcd no longer supports would show up only as a failed start.
  task "etcd_flags" "flags" {
    on_each  = local.hosts
    parallel = 10
    unit     = cluster.unit
  }

  # etcd reads authorities only when it starts, so files that were replaced meanwhile may not fit any more.
  task "etcd_certificates" "certificates" {
    on_each   = local.hosts
    parallel  = 10
    member    = target.member
    peers     = flatten([for m in task.before.members : m.peer_urls if m.id != local.members[target.name].id])
    valid_for = "1h"
  }

  task "assert" "certificates_fit" {
    condition     = length(local.unfit) == 0
    error_message = "Nothing was restarted, because these members could not rejoin: ${join("; ", local.unfit)}."
  }
}

phase "restart" {
  description = "Restart one member at a time; each must be healthy again before the next."

  task "playbook" "restart" {
    for_each = local.order
    source   = "restart-member.hcl"
    with = {
      member         = each.value
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}
