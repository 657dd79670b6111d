playbook "scale" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Grow a healthy cluster by one or more members, one at a time."
}

headline {
  text     = "grow from ${task.before.count} to ${local.size} members, one at a time"
  way_back = "`etcdplay run remove-member --var member=${join(",", var.new[*].name)}`"
}

variable "new" {
  type        = list(host)
  description = "The hosts to add as members, in this order. They must be in the inventory and have etcd installed."

  validation {
    condition     = length(var.new) > 0
    error_message = "Name at least one host: --var new=node4,node5."
  }

  validation {
    condition     = length(distinct(var.new[*].name)) == length(var.new)
    error_message = "A host is listed twice: ${join(", ", var.new[*].name)}."
  }
}

variable "as_learner" {
  type        = bool
  default     = true
  description = "Add each host as a learner, and promote it to a voter once its log has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

variable "set_old_data_aside" {
  type        = bool
  default     = false
  description = "Move existing etcd data on the hosts aside. Otherwise such data is an error."
}

variable "allow_two" {
  type        = bool
  default     = false
  description = "Allow a cluster of two members, which stops if either of them fails."
}

variable "most_members" {
  type        = number
  default     = 7
  description = "The largest allowed number of members. Each additional member slows down every write."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long each new member may take to catch up, and the cluster to become healthy."
}

locals {
  size = task.before.count + length(var.new)

  unfit = flatten([for name, s in task.settings : [for p in s.problems : "On ${name}, ${p}"]])
  wrong_releases = {
    for name, s in task.settings : name => etcd::why_not_join(s.version, task.before_health.members[*].version)
  }

  less_secure = etcd::why_less_secure(var.new, task.before.members, host)

  # For the messages of the survey.
  not_serving = [for m in task.before_health.members : m.name == "" ? m.id : m.name if !m.serves]
  learner_commands = [
    for m in task.before_health.members : (
      m.host != "" && m.serves
      ? "`etcdplay run promote-member --var member=${m.host}`"
      : "`etcdplay run remove-member --var id=${m.id}`"
    ) if m.learner
  ]
}

phase "survey" {
  description = "Check the cluster and the new hosts."

  task "etcd_members" "before" {}

  task "etcd_health" "before_health" {}

  task "assert" "has_quorum" {
    locked    = true
    condition = task.before_health.quorum
    error_message = join(" ", [
      "The cluster has no quorum (Q1), so no member can be added or removed.",
      "Not serving: ${join(", ", local.not_serving)}. Wait a moment, or start members again.",
      "Only if too many are gone for good, use restore-v3, or recover-quorum-v3 if there is no snapshot.",
    ])
  }

  task "assert" "all_healthy" {
    locked    = true
    condition = task.before_health.ok
    error_message = join(" ", [
      "Not healthy: ${join("; ", task.before_health.problems)}. Members can only be added to a healthy cluster (Q9).",
    ])
  }

  task "assert" "none_is_learner" {
    locked    = true
    condition = length(task.before_health.learners) == 0
    error_message = join(" ", [
      "These members were added earlier and are still learners (Q2): ${join(", ", task.before_health.learners)}.",
      "First promote or remove them: ${join("; ", local.learner_commands)}.",
    ])
  }

  task "assert" "none_is_member" {
    condition = alltrue([for h in var.new : etcd::member_for(task.before.members, h) == null])
    error_message = join(" ", [
      "These hosts are already members (same peer URLs):",
      "${join(", ", [for h in var.new : h.name if etcd::member_for(task.before.members, h) != null])}.",
    ])
  }

  task "assert" "no_less_safe" {
    locked = true
    condition = (
      etcd::tolerance(local.size) >= etcd::tolerance(task.before.count)
      && (local.size != 2 || var.allow_two)
    )
    error_message = join(" ", [
      "A cluster of ${local.size} members is less safe than one of ${task.before.count}:",
      "it stops if either member fails. Add two hosts, or use --var allow_two=true.",
    ])
  }

  task "assert" "not_too_many" {
    condition     = local.size <= var.most_members
    error_message = "The cluster would have ${local.size} members, but most_members is ${var.most_members}."
  }

  # This also proves, before the first change, that every new host is reachable.
  task "stat" "old_data" {
    on_each = var.new
    path    = "${cluster.data_dir}/member"
  }

  task "assert" "no_old_data" {
    condition = var.set_old_data_aside || !anytrue([for name, r in task.old_data : r.exists])
    error_message = join(" ", [
      "${cluster.data_dir} has data of etcd on ${join(", ", [for name, r in task.old_data : name if r.exists])}.",
      "If it is that of earlier members, move it aside with --var set_old_data_aside=true.",
    ])
  }

  # join-member checks this too, but for each host only after the one before it has joined.
  task "etcd_settings" "settings" {
    on_each   = var.new
    moves_log = true
    joins     = true
  }

  task "assert" "settings_fit" {
    locked        = true
    condition     = length(local.unfit) == 0
    error_message = "${join(". ", local.unfit)}. Correct this, or the inventory, before you add the member."
  }

  task "assert" "release_joins" {
    condition     = alltrue([for name, why in local.wrong_releases : why == ""])
    error_message = join(" ", [for name, why in local.wrong_releases : "${name} has ${why}." if why != ""])
  }

  task "assert" "no_less_secure" {
    condition     = local.less_secure == ""
    error_message = local.less_secure
  }

  # With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
  task "etcd_certificates" "certificates" {
    on_each = var.new
    member  = target.member
    peers   = flatten(task.before.members[*].peer_urls)
  }

  task "assert" "certificates_fit" {
    condition = alltrue([for name, r in task.certificates : r.ok])
    error_message = format(
      "The certificates do not allow these hosts to join: %s. The playbook first-certificates gives them new ones.",
      join("; ", flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])),
    )
  }
}

phase "grow" {
  description = "Add one host at a time; each must be a healthy voter before the next is added."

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

  task "etcd_health" "proof" {
    endpoints = concat(cluster.endpoints, flatten(var.new[*].member.client_urls))
    hash      = true
    timeout   = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = (self.ok || length(self.alarms) > 0) && self.hash_equal || length(self.lacking) > 0
    }

    postcondition {
      condition     = self.ok
      error_message = "The members were added, but the cluster is not healthy: ${join("; ", self.problems)}."
    }

    postcondition {
      condition = self.hash_equal
      error_message = join(" ", [
        "The members hold different data (HashKV). Do not write to the cluster: ${join("; ", self.problems)}.",
      ])
    }
  }
}

output "members" {
  value       = local.size
  description = "How many members the cluster has now."
}

output "tolerates" {
  value       = etcd::tolerance(local.size)
  description = "How many members may fail now before the cluster stops."
}

output "member_ids" {
  value       = { for name, r in task.join : name => r.member_id }
  description = "The IDs of the new members, hex, by host."
}

output "inventory_members" {
  value = distinct(concat(
    [for h in cluster.members : h.name if contains(task.before_health.members[*].host, h.name)],
    [for m in task.before_health.members : m.host if m.host != ""],
    var.new[*].name,
  ))
  description = "The value that members of the cluster must have in the inventory from now on."
}
