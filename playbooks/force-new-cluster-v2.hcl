playbook "force-new-cluster-v2" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Recover a cluster with API 2 that has permanently lost its quorum: continue with the data of one member, then add the others again."
}

headline {
  text     = "force a new cluster from the data of ${var.survivor.name}; writes that it lacks are lost"
  way_back = "a backup of its data is saved in ${var.backup_dir}"
}

variable "survivor" {
  type        = host
  description = "The member whose data is kept."

  validation {
    condition = cluster.api == 2
    error_message = join(" ", [
      "Cluster ${cluster.name} uses API ${cluster.api}.",
      "This playbook is for API 2 (api = 2 in the inventory's cluster). Restore data of API 3 from a snapshot.",
    ])
  }

  validation {
    condition = contains(cluster.members[*].name, var.survivor.name)
    error_message = join(" ", [
      "${var.survivor.name} is not a member of cluster ${cluster.name} in the inventory:",
      "${join(", ", cluster.members[*].name)}.",
    ])
  }
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Members whose machines are permanently lost. They are not contacted. Every other member must be reachable, so that it can be kept from starting again."

  validation {
    condition     = !contains(var.lost[*].name, var.survivor.name)
    error_message = "${var.survivor.name} cannot be both the survivor and lost."
  }

  validation {
    condition = length(setsubtract(var.lost[*].name, cluster.members[*].name)) == 0
    error_message = join(" ", [
      "Not members of cluster ${cluster.name}: ${join(", ", setsubtract(var.lost[*].name, cluster.members[*].name))}.",
    ])
  }
}

variable "rejoin" {
  type        = list(host)
  default     = []
  description = "Hosts to add as members afterwards, in this order. They may be former members, whose old data is moved aside, or other hosts."

  validation {
    condition = (
      !contains(var.rejoin[*].name, var.survivor.name)
      && length(setsubtract(var.lost[*].name, var.rejoin[*].name)) == length(var.lost)
    )
    error_message = "The survivor and lost hosts cannot rejoin."
  }

  validation {
    condition     = length(distinct(var.rejoin[*].name)) == length(var.rejoin)
    error_message = "A host is listed twice: ${join(", ", var.rejoin[*].name)}."
  }
}

variable "proxy_hosts" {
  type        = list(host)
  default     = []
  description = "Hosts that may run etcd proxies, in addition to the members' hosts. The output shows what each proxy needs."
}

variable "backup_dir" {
  type        = string
  default     = "/var/lib/etcd_backup"
  description = "Where the backup of the survivor is saved, in a directory named after the run."
}

variable "etcdctl" {
  type        = string
  default     = null
  nullable    = true
  description = "The path of etcdctl on the survivor, from the same release as its etcd. Default: searched in the usual places."
}

variable "even_if_healthy" {
  type        = bool
  default     = false
  description = "Continue even if the cluster has a quorum, and drop its healthy members."
}

variable "even_if_behind" {
  type        = bool
  default     = false
  description = "Continue even if another readable member has a longer log than the survivor."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long a member may take to start, and the cluster to become healthy."
}

locals {
  endpoints = var.survivor.member.client_urls
  self      = etcd::member_for(task.before.members, var.survivor)
  others    = [for h in cluster.members : h if h.name != var.survivor.name && !contains(var.lost[*].name, h.name)]
  reachable = concat([var.survivor], local.others)
  away      = [for h in cluster.members : h.name if h.name != var.survivor.name]
  own       = task.logs[var.survivor.name]
  ahead     = etcd::longer_logs(task.logs, local.own)
  proxies = flatten([
    for name, r in task.proxies : [for p in r.proxies : "${name}: ${p.unit} (${p.kind}): ${p.needs}"]
  ])
  force = "98-force-new-cluster.conf"

  # For the messages of the survey.
  lost_hosts_warning = length(var.lost) == 0 ? "" : " ${join(", ", var.lost[*].name)} must never come back."
  settings_problems  = flatten([for name, s in task.settings : [for p in s.problems : "on ${name}, ${p}"]])
}

phase "survey" {
  description = "Find out which members are left, and which has the latest data."

  task "etcd2_members" "before" {
    endpoints = local.endpoints
  }

  task "etcd2_health" "before_health" {}

  task "assert" "is_member" {
    locked    = true
    condition = local.self != null
    error_message = join(" ", [
      "The member list of ${var.survivor.name} does not contain its own peer URL.",
      "A removed member cannot continue alone. Choose another survivor.",
    ])
  }

  task "assert" "is_voter" {
    locked    = true
    condition = !local.self.learner
    error_message = join(" ", [
      "${var.survivor.name} is a learner. A member without a vote cannot continue alone. Choose another survivor.",
    ])
  }

  task "assert" "quorum_is_lost" {
    locked    = true
    condition = !task.before_health.quorum || var.even_if_healthy
    error_message = join(" ", [
      "The cluster has a quorum (Q12): ${join(", ", task.before_health.healthy)} serve.",
      "Replace single members instead: data that is not on ${var.survivor.name} would be lost.",
      "To continue anyway, use --var even_if_healthy=true.",
    ])
  }

  # Data that is moved without its log is lost, and a member that starts with another data directory creates an
  # empty cluster.
  task "etcd_settings" "settings" {
    on_each  = local.reachable
    parallel = length(local.reachable)
  }

  task "assert" "settings_fit" {
    locked    = true
    condition = alltrue([for name, s in task.settings : length(s.problems) == 0])
    error_message = join(" ", [
      "The settings of etcd do not match the inventory: ${join("; ", local.settings_problems)}.",
      "Correct them, or the inventory, first.",
    ])
  }

  # An environment variable forces the new cluster, and a configuration file overrides it.
  task "assert" "settings_count" {
    locked    = true
    condition = task.settings[var.survivor.name].config_file == ""
    error_message = join(" ", [
      "On ${var.survivor.name}, etcd reads a configuration file (${task.settings[var.survivor.name].config_file})",
      "and ignores environment variables, including the one that forces a new cluster.",
      "Choose another survivor, or first move its settings to variables or flags.",
    ])
  }

  # This also proves, before the first change, that every host not listed as lost is reachable.
  task "etcd2_data" "logs" {
    on_each  = local.reachable
    data_dir = cluster.data_dir
  }

  task "assert" "has_data" {
    locked    = true
    condition = local.own.exists && local.own.index > 0
    error_message = join(" ", [
      "${cluster.on[var.survivor.name].data_dir} on ${var.survivor.name} has no log of a member.",
      "etcd would silently create an empty cluster.",
    ])
  }

  task "assert" "is_whole" {
    locked        = true
    condition     = local.own.damage == ""
    error_message = "The log of ${var.survivor.name} is damaged: ${local.own.damage}. Choose another survivor."
  }

  task "assert" "goes_furthest" {
    condition = length(local.ahead) == 0 || var.even_if_behind
    error_message = join(" ", [
      "The log on ${join(", ", local.ahead)} is longer (Q13) than on ${var.survivor.name},",
      "where it ends at term ${local.own.term}, index ${local.own.index}.",
      "Choose the member with the longest log as survivor, or use --var even_if_behind=true.",
    ])
  }

  # Members that do not answer do not prove that the quorum is lost. This also checks their hosts, and fails if
  # the state is unclear.
  task "etcd_remains" "left" {
    when = !var.even_if_healthy
    lost = var.lost[*].name
  }

  task "assert" "nobody_serves" {
    locked        = true
    when          = !var.even_if_healthy
    condition     = !task.left.quorum
    error_message = "The cluster has a quorum (Q12): ${join(", ", task.left.serving)} serve."
  }

  task "etcd2_proxies" "proxies" {
    on_each = concat(local.reachable, var.proxy_hosts)
  }

  task "confirm" "sure" {
    message = join(" ", [
      "Drop ${join(", ", local.away)} and continue with the data of ${var.survivor.name}?${local.lost_hosts_warning}",
    ])
    typed = "${cluster.name} goes on with ${var.survivor.name}"
  }
}

phase "hold" {
  description = "Stop the other members, and keep them from starting again."
  when        = length(local.others) > 0

  # If a member of the old cluster started again now, after a reboot or by hand, there would be two clusters. The mask
  # survives a reboot, and is removed when the host joins again.
  task "systemd_unit" "hold" {
    on_each  = local.others
    parallel = length(local.others)
    unit     = cluster.unit
    state    = "masked"

    # The survey has checked that the quorum is lost, or that the operator accepts to lose it.
    allow_downtime      = true
    only_without_quorum = !var.even_if_healthy
  }
}

phase "stop" {
  description = "Stop the survivor, and back up its data."

  task "systemd_unit" "stop" {
    on             = var.survivor
    unit           = cluster.unit
    state          = "stopped"
    allow_downtime = true
  }

  task "etcd2_backup" "backup" {
    on         = var.survivor
    data_dir   = cluster.data_dir
    backup_dir = "${var.backup_dir}/${run.id}"
    etcdctl    = var.etcdctl
  }
}

phase "force" {
  description = "Force a cluster with one member, then remove the setting that forces it at once."

  # It is already stopped, unless its host was rebooted since.
  task "systemd_unit" "down" {
    on             = var.survivor
    unit           = cluster.unit
    state          = "stopped"
    allow_downtime = true
  }

  task "systemd_dropin" "force_on" {
    on      = var.survivor
    unit    = cluster.unit
    name    = local.force
    runtime = true
    content = <<-EOT
      [Service]
      Environment="ETCD_FORCE_NEW_CLUSTER=true"
    EOT
  }

  # What systemd said of an earlier drop-in does not count, and a plan may be days old.
  task "stat" "force_file" {
    on   = var.survivor
    path = task.force_on.path
  }

  task "systemd_journal" "reload_log" {
    on    = var.survivor
    unit  = cluster.unit
    pid1  = true
    since = task.force_file.modified

    postcondition {
      condition     = length([for e in self.errors : e if strcontains(e, "force-new-cluster")]) == 0
      error_message = "systemd does not accept the drop-in: ${join("; ", self.errors)}"
    }
  }

  task "etcd2_force_new_cluster" "alone" {
    on        = var.survivor
    unit      = cluster.unit
    data_dir  = cluster.data_dir
    lost      = var.lost[*].name
    endpoints = local.endpoints
    timeout   = var.health_timeout
  }

  task "etcd2_members" "alone_members" {
    endpoints = local.endpoints

    postcondition {
      condition     = self.count == 1 && self.agreed
      error_message = "The cluster has ${self.count} members instead of one: no new cluster was forced."
    }
  }

  task "etcd2_health" "alone_health" {
    endpoints = local.endpoints

    postcondition {
      condition     = self.ok
      error_message = "The surviving member is not healthy: ${join("; ", self.problems)}."
    }

    postcondition {
      condition     = self.index >= task.before.index
      error_message = "The store is at index ${self.index}, but was at ${task.before.index} before: data is missing."
    }
  }

  task "etcd2_member_update" "peer_url" {
    endpoints = local.endpoints
    id        = task.alone.member_id
    peer_urls = var.survivor.member.peer_urls
  }

  # If this drop-in stayed, the next start would remove every member that was added since.
  always {
    task "systemd_dropin" "force_off" {
      on      = var.survivor
      unit    = cluster.unit
      name    = local.force
      runtime = true
      state   = "absent"
    }
  }
}

phase "grow" {
  description = "Add one host at a time; each must be running before the next is added."
  when        = length(var.rejoin) > 0

  task "playbook" "join" {
    for_each = var.rejoin
    source   = "join-member-v2.hcl"
    with = {
      new                = each.value
      endpoints          = local.endpoints
      set_old_data_aside = true
      health_timeout     = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that every member is healthy, and that no data is missing."

  task "etcd2_health" "proof" {
    endpoints = concat(local.endpoints, flatten(var.rejoin[*].member.client_urls))
    timeout   = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = self.ok || length(self.alarms) > 0 && length(self.healthy) == 1 + length(var.rejoin)
    }

    postcondition {
      condition     = self.ok && length(self.healthy) == 1 + length(var.rejoin)
      error_message = "Not healthy: ${join("; ", self.problems)}; healthy: ${join(", ", self.healthy)}."
    }

    postcondition {
      condition     = self.index >= task.before.index
      error_message = "The store is at index ${self.index}, but was at ${task.before.index} before: data is missing."
    }

    postcondition {
      condition = length(self.strangers) == 0
      error_message = join(" ", [
        "etcd is running on hosts that are no longer members: ${join(", ", self.strangers)}.",
        "It cannot join the cluster, but clients connecting there read stale data. Stop it, and move its data away.",
      ])
    }
  }
}

output "backup" {
  value       = task.backup.backup_dir
  description = "The directory on the survivor that has the backup of its data."
}

output "member_id" {
  value       = task.alone.member_id
  description = "The ID of the surviving member."
}

output "members" {
  value       = 1 + length(var.rejoin)
  description = "How many members the cluster has now."
}

output "held" {
  value       = [for h in local.others : h.name if !contains(var.rejoin[*].name, h.name)]
  description = "Hosts on which etcd is masked, so that it cannot start with its old data. Once that data is moved away, remove the mask with systemd_unit and state = \"unmasked\", or with join-member-v2."
}

output "proxies" {
  value       = local.proxies
  description = "The proxies that were found, and what each needs now that the members have changed."
}

output "inventory_members" {
  value       = concat([var.survivor.name], var.rejoin[*].name)
  description = "The value that members of the cluster must have in the inventory from now on."
}
