playbook "replace-member" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Replace a failed member while the cluster still has a quorum."
}

headline {
  text     = "replace ${var.failed.name} by a new member on ${local.place}${local.order}"
  way_back = "none: a removed member cannot return. Its old data is not deleted"
}

variable "failed" {
  type        = host
  description = "The host whose member failed. Unless a replacement is given, the new member runs on the same host."

  validation {
    condition = contains(cluster.members[*].name, var.failed.name)
    error_message = join(" ", [
      "${var.failed.name} is not a member of cluster ${cluster.name} in the inventory:",
      "${join(", ", cluster.members[*].name)}. If it is a member of the running cluster, add it to the inventory.",
    ])
  }
}

variable "replacement" {
  type        = host
  default     = null
  nullable    = true
  description = "Another host for the new member, if the failed machine is lost. The failed host is then never contacted."

  validation {
    condition = (
      var.replacement == null
      || !contains(cluster.members[*].name, coalesce(var.replacement, var.failed).name)
    )
    error_message = join(" ", [
      "The replacement is already a member. Use a spare host, or omit replacement to use the failed host again.",
    ])
  }
}

variable "as_learner" {
  type        = bool
  default     = true
  description = "Add the new member as a learner, and promote it to a voter once its log has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

variable "even_if_healthy" {
  type        = bool
  default     = false
  description = "Replace the member even if it is healthy."
}

variable "add_first" {
  type        = bool
  default     = null
  nullable    = true
  description = "If all members are healthy and the replacement is another host, remove the old member only when the new one votes. Default: true, unless a site playbook adds, changes or drops tasks."
}

variable "set_old_data_aside" {
  type        = bool
  default     = false
  description = "Move existing etcd data on the replacement aside. Otherwise such data is an error. Data on the failed host is always moved aside."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long the new member may take to catch up, and the cluster to become healthy again."
}

locals {
  target    = coalesce(var.replacement, var.failed)
  reused    = local.target.name == var.failed.name
  others    = [for h in cluster.members : h if h.name != var.failed.name]
  endpoints = flatten(local.others[*].member.client_urls)
  old       = etcd::member_for(task.before.members, var.failed)

  # Members are compared by ID, since two of them can have the same name.
  voters  = [for m in task.before_health.members : m.id if !m.learner]
  serving = [for m in task.before_health.members : m.id if m.serves]

  other_versions = [for m in task.before_health.members : m.version if m.id != local.old.id]
  wrong_release  = etcd::why_not_join(task.settings.version, local.other_versions)

  # The tasks of a site may rely on the order of the phases. Two members cannot have the same name.
  choices = [
    local.reused ? "the host is the same" : "",
    var.add_first == false ? "add_first is false" : "",
    var.add_first == null && run.extended ? "a site playbook has changed the tasks, and add_first is not set" : "",
  ]
  obstacles = [
    task.before_health.ok ? "" : "not all members are healthy",
    length(task.before_health.learners) == 0 ? "" : "the cluster has a learner",
    local.target.member.name != local.old.name ? "" : "both members have the same name",
    length(local.releases) == 1 ? "" : "the members run different minor releases",
  ]
  against_adding_first = [for why in concat(local.choices, local.obstacles) : why if why != ""]
  releases             = distinct([for v in task.before_health.versions : version_minor(v)])
  can_add_first        = length(local.against_adding_first) == 0

  # For the headline, if the operator may expect either order.
  place = local.reused ? "the same host" : local.target.name
  order = (
    local.can_add_first
    ? ", which joins first. Clients then need the endpoints ${local.for_clients}"
    : var.add_first == true || !local.reused && contains(local.serving, local.old.id)
    ? ". The old member is removed first, since ${join(" and ", local.against_adding_first)}"
    : ""
  )
  new_endpoints = concat(local.endpoints, local.target.member.client_urls)

  # Between the two runs of enable-tls, members advertise http, but clients are to use https.
  has_https = alltrue(concat(
    [for u in cluster.endpoints : startswith(u, "https:")],
    [for h in [local.target] : strcontains(join(",", h.member.listen_client_urls), "https:")],
  ))
  for_clients = replace(join(",", local.new_endpoints), "http:", local.has_https ? "https:" : "http:")

  # A resumed run reads the health again, and has to keep the order.
  adds_first = task.step_down.status == "ok"

  # What must hold again at the end. Members that were down, or had lost writes, are not waited for.
  staying    = [for m in task.before_health.members : m if m.serves && m.id != local.old.id]
  must_serve = concat(local.staying[*].id, [task.add.id])
  witnesses  = [for m in local.staying : m.id if !m.learner && !contains(task.before_health.lacking, m.name)]

  # The new member has a copy of the leader's data, so its hash is no vote. Most of the witnesses have to agree with it.
  # A resumed run finds it among them.
  old_witnesses = length([for id in local.witnesses : id if id != task.add.id])
  must_agree    = local.old_witnesses == 0 && local.adds_first ? 1 : floor(local.old_witnesses / 2) + 2

  less_secure = etcd::why_less_secure([local.target], task.before.members, host)

  # The parent of the data directory.
  above = dirname(cluster.data_dir)

  # For the messages of the survey.
  health_of_failed = (
    length(task.before_health.problems) == 0
    ? "is healthy"
    : "serves. Problems of the cluster: ${join("; ", task.before_health.problems)}"
  )
  quorum_advice = task.before_health.quorum ? " yet. Start the other members first" : join(" ", [
    ": no quorum serves at the moment. Wait a moment, or start members again.",
    "Only if too many are gone for good, use restore-v3, or recover-quorum-v3 if there is no snapshot",
  ])

  # The hosts of the members afterwards: those that the inventory lists, in its order, and those that stay.
  listed_hosts = [
    for h in cluster.members : h.name == var.failed.name ? local.target.name : h.name
    if h.name == var.failed.name || contains(task.before_health.members[*].host, h.name)
  ]
  staying_hosts = [for m in task.before_health.members : m.host if m.host != "" && m.host != var.failed.name]
}

# For extensions.
locals {
  # The minor releases of the other members, such as 6 for 3.6.16.
  minors = [for v in local.other_versions : tonumber(split(".", v)[1]) if v != ""]
}

phase "survey" {
  description = "Check the cluster, and whether it keeps its quorum without the member."

  task "etcd_members" "before" {
    endpoints = local.endpoints
  }

  task "etcd_health" "before_health" {
    endpoints = local.endpoints
  }

  task "assert" "is_member" {
    condition = local.old != null
    error_message = join(" ", [
      "No member of the running cluster has the peer URL of ${var.failed.name}.",
      "If it was removed before, add a new one: `etcdplay run scale --var new=${local.target.name}`.",
    ])
  }

  task "assert" "replacement_is_free" {
    locked    = true
    condition = local.reused || etcd::member_for(task.before.members, local.target) == null
    error_message = join(" ", [
      "${local.target.name} is a member already. To remove only the old one:",
      "`etcdplay run move-cluster --var from=${var.failed.name} --var to=${local.target.name}`.",
    ])
  }

  task "assert" "has_failed" {
    condition = !contains(local.serving, local.old.id) || local.old.learner || var.even_if_healthy
    error_message = join(" ", [
      "${var.failed.name} ${local.health_of_failed}. To replace it anyway, use --var even_if_healthy=true.",
    ])
  }

  task "assert" "lets_us_ask" {
    condition = !contains(task.before_health.refused, local.old.name) || var.even_if_healthy
    error_message = join(" ", [
      "Cannot determine whether ${var.failed.name} has failed:",
      "it answers, but refuses the certificate or login (`etcdplay check` shows why).",
      "Correct these, or use --var even_if_healthy=true to replace it anyway.",
    ])
  }

  task "assert" "quorum_without_it" {
    locked = true
    condition = (
      length([for id in local.voters : id if contains(local.serving, id) && id != local.old.id])
      >= etcd::quorum(length(local.voters)) || local.can_add_first
    )
    error_message = join(" ", [
      "Without ${var.failed.name}, the serving members are not a majority of ${length(local.voters)} (Q1),",
      "so it cannot be replaced${local.quorum_advice}. Problems: ${join("; ", task.before_health.problems)}.",
    ])
  }

  task "stat" "data" {
    description = "The host of the new member must be reachable before anything is changed. If its machine is lost, use another host with --var replacement=HOST."

    on   = local.target
    path = "${cluster.data_dir}/member"
  }

  task "stat" "above_data" {
    on     = local.target
    path   = local.above
    follow = true
  }

  task "assert" "no_foreign_data" {
    condition = local.reused || !task.data.exists || var.set_old_data_aside
    error_message = join(" ", [
      "${local.target.name} has data of another member in ${cluster.on[local.target.name].data_dir}.",
      "To move it aside, use --var set_old_data_aside=true.",
    ])
  }

  # A host that cannot run the member is found here, before the old member is removed.
  task "etcd_settings" "settings" {
    on        = local.target
    moves_log = true
    joins     = true
  }

  task "assert" "settings_count" {
    locked    = true
    condition = task.settings.manager == ""
    error_message = join(" ", [
      "On ${local.target.name}, ${task.settings.manager} runs etcd and writes its settings:",
      "${join("; ", task.settings.problems)}.",
    ])
  }

  task "assert" "settings_fit" {
    locked    = true
    condition = length(task.settings.problems) == 0
    error_message = join(" ", [
      "On ${local.target.name}, ${join("; ", task.settings.problems)}.",
      "Correct this, or the inventory, before you replace the member.",
    ])
  }

  task "assert" "release_joins" {
    condition     = local.wrong_release == ""
    error_message = "${local.target.name} has ${local.wrong_release}."
  }

  task "assert" "no_less_secure" {
    condition     = local.less_secure == ""
    error_message = local.less_secure
  }

  # With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
  task "etcd_certificates" "certificates" {
    on     = local.target
    member = local.target.member
    peers  = flatten(local.others[*].member.peer_urls)

    postcondition {
      condition = self.ok
      error_message = join(" ", [
        "The certificates of ${local.target.name} do not allow it to join: ${join("; ", self.problems)}.",
        "The playbook first-certificates gives a host new ones.",
      ])
    }
  }
}

phase "remove" {
  description = "Stop the old member, remove it from the cluster, and keep its data. A healthy one may stay until the new one votes."

  # The new member copies the data of the leader, and that of the old member may be the reason for its replacement.
  task "etcd_move_leader" "step_down" {
    when      = local.can_add_first
    endpoints = local.endpoints
    from      = local.old.id
  }

  # If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
  # parent of the data directory that way.
  task "directory" "own_above_data" {
    when  = task.above_data.owner == "etcd"
    on    = local.target
    path  = local.above
    mode  = "0755"
    owner = "root"
    group = "root"
  }

  # Masked, so that a reboot does not start it with the old configuration. A new host may have no unit;
  # etcd_configure then brings that of a member.
  task "systemd_unit" "stop" {
    when  = local.reused || task.settings.program != ""
    on    = local.target
    unit  = cluster.unit
    state = "masked"
  }

  task "etcd_member_remove" "old" {
    when            = !local.adds_first
    endpoints       = local.endpoints
    id              = local.old.id
    even_if_healthy = var.even_if_healthy
  }

  # The new member would refuse to start with a removed member's data. The data is kept, never deleted.
  task "move" "old_data" {
    on         = local.target
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.replaced-${run.id}"
    missing_ok = true
  }

  # A log inside the data directory has been moved with it.
  task "move" "old_log" {
    when       = task.settings.wal_dir != ""
    on         = local.target
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.replaced-${run.id}"
    missing_ok = true
  }
}

phase "join" {
  description = "Add the new member, configure it from the response, start it, and promote it to a voter."

  task "directory" "data_dir" {
    on    = local.target
    path  = cluster.data_dir
    mode  = "0700"
    owner = cluster.user
    group = cluster.group
  }

  task "etcd_member_add" "add" {
    endpoints = local.endpoints
    name      = local.target.member.name
    peer_urls = local.target.member.peer_urls
    learner   = var.as_learner
  }

  # Only what belongs to the membership is changed, each setting in the file where the host has it. A new host gets
  # the other settings from a member.
  task "etcd_configure" "configure" {
    on                    = local.target
    member                = local.target.member
    initial_cluster       = task.add.initial_cluster
    initial_cluster_state = task.add.initial_cluster_state
    token                 = cluster.token
    like                  = length(local.others) > 0 || local.reused ? local.others[*].name : [var.failed.name]
    settings              = task.settings.log_linked ? { "wal-dir" = task.settings.wal_dir } : null
  }

  # For sites that write a whole file of their own: override content here, or in the next task.
  task "systemd_dropin" "config" {
    when    = cluster.layout != "debian"
    on      = local.target
    unit    = cluster.unit
    name    = cluster.dropin
    state   = "present"
    content = null
  }

  task "file" "variables" {
    when    = cluster.layout == "debian"
    on      = local.target
    path    = cluster.env_file
    content = null
  }

  task "systemd_unit" "unmask" {
    on    = local.target
    unit  = cluster.unit
    state = "unmasked"
  }

  # Otherwise a flag that this release of etcd does not support would show up only as a failed start.
  task "etcd_flags" "flags" {
    on   = local.target
    unit = cluster.unit
  }

  task "systemd_unit" "start" {
    on      = local.target
    unit    = cluster.unit
    state   = "started"
    timeout = var.health_timeout
  }

  task "etcd_member_promote" "promote" {
    when      = var.as_learner
    endpoints = local.endpoints
    id        = task.add.id
    timeout   = var.health_timeout
  }

  rescue {
    task "systemd_journal" "why" {
      on    = local.target
      unit  = cluster.unit
      lines = 50
    }

    task "systemd_unit" "stop_new" {
      on    = local.target
      unit  = cluster.unit
      state = "stopped"
    }

    task "etcd_member_remove" "undo_add" {
      when      = task.add.id != null
      endpoints = local.endpoints
      id        = task.add.id

      # It may have been promoted before the failure.
      even_if_healthy = true
    }

    # The next attempt needs an empty directory, and adds a member with another ID. One that stays needs its data.
    task "move" "failed_data" {
      when       = task.undo_add.status == "ok"
      on         = local.target
      from       = cluster.data_dir
      to         = "${cluster.data_dir}.failed-${task.add.id}"
      missing_ok = true
    }

    task "move" "failed_log" {
      when       = task.undo_add.status == "ok" && task.settings.wal_dir != ""
      on         = local.target
      from       = task.settings.wal_dir
      to         = "${task.settings.wal_dir}.failed-${task.add.id}"
      missing_ok = true
    }
  }
}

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

phase "prove" {
  description = "Check that the new member serves with the data of the others, and that nothing is worse than before."

  task "etcd_health" "proof" {
    endpoints = concat(local.endpoints, local.target.member.client_urls)
    hash      = true
    timeout   = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "10ms"
      backoff      = 1.25
      max_interval = "2s"
      until = (
        length(setsubtract(local.must_serve, [for m in self.members : m.id if m.serves])) == 0 && self.lag <= 1000
        && contains(self.agreeing, task.add.id) && length(self.agreeing) >= local.must_agree
        || length(setsubtract(self.lacking, task.before_health.lacking)) > 0
      )
    }

    postcondition {
      condition = (
        length(setsubtract(local.must_serve, [for m in self.members : m.id if m.serves])) == 0 && self.lag <= 1000
        && length(setsubtract(self.lacking, task.before_health.lacking)) == 0
        && length(self.alarms) <= length(task.before_health.alarms)
      )
      error_message = "The member was replaced, but the cluster is not healthy: ${join("; ", self.problems)}."
    }

    postcondition {
      condition = contains(self.agreeing, task.add.id) && length(self.agreeing) >= local.must_agree
      error_message = join(" ", [
        "The members hold different data (HashKV). Do not write to the cluster: ${join("; ", self.problems)}.",
      ])
    }
  }
}

output "old_member_id" {
  value       = local.old.id
  description = "The ID of the removed member, hex."
}

output "new_member_id" {
  value       = task.add.id
  description = "The ID of the new member, hex."
}

output "endpoints" {
  value       = local.adds_first ? local.for_clients : null
  description = "After adding first: the client URLs that clients need from now on, separated by commas."
}

output "old_data" {
  value       = task.old_data.moved ? task.old_data.to : null
  description = "Where the old data directory on the new member's host was moved to; null if there was none."
}

output "other_problems" {
  value       = task.proof.ok && task.proof.hash_equal ? null : join("; ", task.proof.problems)
  description = "What is still wrong with the cluster, besides the member that was replaced; null if nothing is."
}

output "inventory_members" {
  value       = distinct(concat(local.listed_hosts, local.staying_hosts))
  description = "The value that members of the cluster must have in the inventory from now on."
}
