playbook "join-member" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Add one host to a healthy cluster. scale calls this playbook for each new host."
}

variable "new" {
  type        = host
  description = "The host to add as a member. It must be in the inventory and have etcd installed."
}

variable "endpoints" {
  type        = list(string)
  default     = null
  nullable    = true
  description = "Client URLs to reach the cluster at. Default: those of the inventory's members."
}

variable "token" {
  type        = string
  default     = null
  nullable    = true
  description = "The cluster's token, if it differs from the inventory's."
}

variable "as_learner" {
  type        = bool
  default     = true
  description = "Add the host as a learner, and promote it to a voter once its log has caught up (etcd 3.4 and later). With false, it is a voter at once, which raises the quorum immediately."
}

variable "set_old_data_aside" {
  type        = bool
  default     = false
  description = "Move existing etcd data on the host aside. Otherwise such data is an error."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long the new member may take to catch up, and the cluster to become healthy."
}

variable "quarantine_port" {
  type        = number
  default     = null
  nullable    = true
  description = "Listen for clients on this port, which no client uses. The calling playbook restores the normal port at the end (see restore-v3)."
}

variable "linked_log" {
  type        = string
  default     = null
  nullable    = true
  description = "Where the symbolic link to the host's log points; empty if there is no link. A calling playbook that has read this before its changes passes it, so that the plan can show the new settings. Default: it is read from the host."
}

variable "like" {
  type        = list(string)
  default     = null
  nullable    = true
  description = "Names of the hosts whose settings a new host can get. Default: the inventory's members."
}

locals {
  endpoints = coalesce(var.endpoints, cluster.endpoints)

  # In quarantine, the member uses another port at the same address.
  quarantine = {
    client_urls        = [url_with_port(var.new.member.client_urls[0], coalesce(var.quarantine_port, 0))]
    listen_client_urls = [url_with_port(var.new.member.listen_client_urls[0], coalesce(var.quarantine_port, 0))]
  }
  member = var.quarantine_port == null ? var.new.member : merge(var.new.member, local.quarantine)

  linked_log    = var.linked_log != null ? var.linked_log : task.settings.log_linked ? task.settings.wal_dir : ""
  wrong_release = etcd::why_not_join(task.settings.version, task.before_health.members[*].version)

  less_secure = etcd::why_less_secure([var.new], task.before.members, host)

  # The parent of the data directory.
  above = dirname(cluster.data_dir)

  # For the message about a cluster that is not healthy.
  quorum_advice = task.before_health.quorum ? "" : join(" ", [
    ". Wait a moment, or start members again;",
    "only if too many are gone for good, restore the cluster from a snapshot",
  ])
}

phase "survey" {
  description = "Check that the cluster can accept a new member, and that the host is ready."

  task "etcd_members" "before" {
    endpoints = local.endpoints
  }

  # A member that has just joined may not have published its name and client URLs yet.
  task "etcd_health" "before_health" {
    endpoints = local.endpoints
    timeout   = var.health_timeout

    retry {
      attempts     = 8
      interval     = "100ms"
      backoff      = 2
      max_interval = "2s"
      until        = self.ok
    }
  }

  task "assert" "all_healthy" {
    locked    = true
    condition = task.before_health.ok
    error_message = join(" ", [
      "Not healthy: ${join("; ", task.before_health.problems)}.",
      "Members can only be added to a healthy cluster (Q9)${local.quorum_advice}.",
    ])
  }

  task "assert" "not_a_member" {
    condition     = etcd::member_for(task.before.members, var.new) == null
    error_message = "${var.new.name} is already a member (it has the same peer URL)."
  }

  task "stat" "above_data" {
    on     = var.new
    path   = local.above
    follow = true
  }

  # A host that cannot run the member is found here, before the member is added.
  task "etcd_settings" "settings" {
    on        = var.new
    moves_log = true
    joins     = true
  }

  task "assert" "settings_fit" {
    locked    = true
    condition = length(task.settings.problems) == 0
    error_message = join(" ", [
      "On ${var.new.name}, ${join("; ", task.settings.problems)}.",
      "Correct this, or the inventory, before you add the member.",
    ])
  }

  task "stat" "old_data" {
    on   = var.new
    path = "${cluster.data_dir}/member"
  }

  task "assert" "no_old_data" {
    condition = !task.old_data.exists || var.set_old_data_aside
    error_message = join(" ", [
      "${var.new.name} has data of etcd in ${cluster.on[var.new.name].data_dir}.",
      "If it is that of an earlier member, move it aside with --var set_old_data_aside=true.",
    ])
  }

  task "assert" "release_joins" {
    condition     = local.wrong_release == ""
    error_message = "${var.new.name} has ${local.wrong_release}."
  }

  # A restore brings back the members of the inventory as they were, under a new token.
  task "assert" "no_less_secure" {
    when          = var.token == null || !contains(cluster.members[*].name, var.new.name)
    condition     = local.less_secure == ""
    error_message = local.less_secure
  }

  # With https, a bad certificate would otherwise show up only in the logs of the peers that refuse the new member.
  task "etcd_certificates" "certificates" {
    on     = var.new
    member = var.new.member
    peers  = flatten(task.before.members[*].peer_urls)

    postcondition {
      condition = self.ok
      error_message = join(" ", [
        "The certificates of ${var.new.name} do not allow it to join: ${join("; ", self.problems)}.",
        "The playbook first-certificates gives a host new ones.",
      ])
    }
  }

  # Before the first installation there may be no unit; etcd_configure then brings that of a member. Masked if old
  # data is set aside, so that nothing starts etcd with the old configuration once the data is gone.
  task "systemd_unit" "stop" {
    when  = task.settings.program != ""
    on    = var.new
    unit  = cluster.unit
    state = var.set_old_data_aside ? "masked" : "stopped"
  }

  # If etcd's user owns a directory, it could swap entries while root creates or moves them. Packages install the
  # parent of the data directory that way.
  task "directory" "own_above_data" {
    when  = task.above_data.owner == "etcd"
    on    = var.new
    path  = local.above
    mode  = "0755"
    owner = "root"
    group = "root"
  }

  task "move" "set_aside" {
    on         = var.new
    when       = var.set_old_data_aside
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.before-${run.id}"
    missing_ok = true
  }

  # A log inside the data directory has been moved with it.
  task "move" "set_log_aside" {
    on         = var.new
    when       = var.set_old_data_aside && task.settings.wal_dir != ""
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.before-${run.id}"
    missing_ok = true
  }
}

phase "join" {
  description = "Add the member, configure it from the response, start it, and promote it to a voter."

  task "directory" "data_dir" {
    on    = var.new
    path  = cluster.data_dir
    mode  = "0700"
    owner = cluster.user
    group = cluster.group
  }

  task "etcd_member_add" "add" {
    endpoints = local.endpoints
    name      = var.new.member.name
    peer_urls = var.new.member.peer_urls
    learner   = var.as_learner
  }

  # Only what belongs to the membership is changed, each setting in the file where the host has it. A new host gets
  # the other settings from a member.
  task "etcd_configure" "configure" {
    on                    = var.new
    member                = local.member
    initial_cluster       = task.add.initial_cluster
    initial_cluster_state = task.add.initial_cluster_state
    token                 = coalesce(var.token, cluster.token)
    like                  = [for name in coalesce(var.like, cluster.members[*].name) : name if name != var.new.name]
    settings = merge(
      var.quarantine_port == null ? {} : { "listen-client-urls" = local.quarantine.listen_client_urls[0] },
      local.linked_log == "" ? {} : { "wal-dir" = local.linked_log },
    )
  }

  # For sites that write a whole file of their own: override content here, or in the next task.
  task "systemd_dropin" "config" {
    when    = cluster.layout != "debian"
    on      = var.new
    unit    = cluster.unit
    name    = cluster.dropin
    state   = "present"
    content = null
  }

  task "file" "variables" {
    when    = cluster.layout == "debian"
    on      = var.new
    path    = cluster.env_file
    content = null
  }

  # A run that was closed halfway, or a restore, leaves etcd masked on a host whose member was removed.
  task "systemd_unit" "unmask" {
    on    = var.new
    unit  = cluster.unit
    state = "unmasked"
  }

  # Otherwise a flag that this release of etcd does not support would show up only as a failed start.
  task "etcd_flags" "flags" {
    on   = var.new
    unit = cluster.unit
  }

  task "systemd_unit" "start" {
    on      = var.new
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

  task "etcd_health" "joined" {
    endpoints = concat(local.endpoints, local.member.client_urls)
    timeout   = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "10ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = self.ok
    }

    postcondition {
      condition     = self.ok
      error_message = "The cluster is not healthy after the member was added: ${join("; ", self.problems)}."
    }
  }

  rescue {
    task "systemd_journal" "why" {
      on    = var.new
      unit  = cluster.unit
      lines = 50
    }

    task "systemd_unit" "stop_new" {
      on    = var.new
      unit  = cluster.unit
      state = "stopped"
    }

    # Remove a member that was added but does not run: if it can vote, it counts towards the quorum.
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
      on         = var.new
      from       = cluster.data_dir
      to         = "${cluster.data_dir}.failed-${task.add.id}"
      missing_ok = true
    }

    task "move" "failed_log" {
      when       = task.undo_add.status == "ok" && task.settings.wal_dir != ""
      on         = var.new
      from       = task.settings.wal_dir
      to         = "${task.settings.wal_dir}.failed-${task.add.id}"
      missing_ok = true
    }
  }
}

output "member_id" {
  value       = task.add.id
  description = "The ID of the new member, hex."
}

output "initial_cluster" {
  value       = task.add.initial_cluster
  description = "The initial cluster that the new member was configured with."
}

output "inventory_members" {
  value = distinct(concat(
    [for h in cluster.members : h.name if contains(task.before_health.members[*].host, h.name)],
    [for m in task.before_health.members : m.host if m.host != ""],
    [var.new.name],
  ))
  description = "The value that members of the cluster must have in the inventory from now on."
}
