playbook "recover-quorum-v3" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Continue with the data of a surviving member if the quorum is lost and there is no snapshot."
}

headline {
  text = format(
    "build a new cluster from the data of one surviving member; writes that it lacks are lost%s",
    var.keep_revision || var.revision_bump > 0 ? "" : "; with Kubernetes keys, the revision is raised",
  )
  way_back = "the old data is set aside, not deleted"
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. All other hosts must be reachable, and their members are stopped."

  validation {
    condition = alltrue([for h in var.lost : contains(cluster.members[*].name, h.name)])
    error_message = format(
      "Not a member of cluster %s: %s.",
      cluster.name,
      join(", ", [for h in var.lost : h.name if !contains(cluster.members[*].name, h.name)]),
    )
  }

  validation {
    condition = length(setsubtract(cluster.members[*].name, var.lost[*].name)) > 0
    error_message = join(" ", [
      "All members of cluster ${cluster.name} are listed as lost, so no host is left.",
      "A host whose data is damaged is not lost: remove it from the list.",
      "If all machines are gone, make new hosts the members in the inventory, and restore a backup with restore-v3.",
    ])
  }
}

variable "survivor" {
  type        = host
  default     = null
  nullable    = true
  description = "The host whose data to keep. Default: the whole database with the highest revision."
}

variable "even_if_behind" {
  type        = bool
  default     = false
  description = "Keep the data of the given survivor even if another member has more."
}

variable "hosts" {
  type        = list(host)
  default     = null
  nullable    = true
  description = "The hosts that the cluster runs on afterwards. Default: all that are not lost."
}

variable "grow" {
  type        = bool
  default     = false
  description = "Start with one member, then add the others one at a time."
}

variable "even_if_other" {
  type        = bool
  default     = false
  description = "Go on even if etcd of another cluster runs on hosts of members. It is stopped with the others, and its data is set aside."
}

variable "even_if_alarm" {
  type        = bool
  default     = false
  description = "End well even if the data has an alarm, so that the new cluster refuses writes. The output alarms then says so."
}

variable "quarantine" {
  type        = bool
  default     = false
  description = "Keep clients out until the cluster is verified (see restore-v3)."
}

variable "revision_bump" {
  type        = number
  default     = 0
  description = "Raise the revision by this number, for watchers that continue to run. With 0, it is raised only if the data has Kubernetes keys (see restore-v3)."
}

variable "keep_revision" {
  type        = bool
  default     = false
  description = "Do not raise the revision, even if the data has Kubernetes keys (see restore-v3)."

  validation {
    condition     = !var.keep_revision || var.revision_bump == 0
    error_message = "keep_revision and revision_bump contradict each other. Leave one of them out."
  }
}

variable "form_timeout" {
  type        = string
  default     = "5m"
  description = "How long the members may take to find each other and become healthy."
}

locals {
  lost      = var.lost[*].name
  reachable = [for h in cluster.members : h if !contains(local.lost, h.name)]
  hosts     = [for h in local.reachable : h if contains(coalesce(var.hosts, local.reachable)[*].name, h.name)]

  # The parent of the data directory.
  above = dirname(cluster.data_dir)

  # The database of a running member does not show whether authentication is enabled.
  logins = anytrue([for d in task.data : d.auth_enabled || d.locked && task.before.credentials])
  clients = (
    local.logins && !alltrue([for s in task.settings : s.jwt])
    ? " All clients that log in with a password must be restarted afterwards."
    : ""
  )

  # The members get the inventory's URLs.
  old_urls = [for s in task.settings : { peer_urls = s.peer_urls, client_urls = s.client_urls } if s.member]
  with_http = {
    for h in local.reachable : h.name => h if strcontains(task.settings[h.name].listen_client_urls, "http://")
  }
  less_secure = etcd::why_less_secure(local.hosts, local.old_urls, local.with_http)

  # For the messages of the checks.
  settings_problems = flatten([for name, s in task.settings : [for p in s.problems : "on ${name}, ${p}"]])
  cluster_problems = (
    length(task.before.problems) == 0 ? "It has no problems" : "Its problems: ${join("; ", task.before.problems)}"
  )
}

phase "evidence" {
  description = "Find out what is left of the cluster. Nothing is changed."

  task "etcd_remains" "before" {
    lost          = local.lost
    survivor      = var.survivor == null ? null : var.survivor.name
    even_if_other = var.even_if_other
  }

  task "assert" "all_answer" {
    locked    = true
    condition = length(task.before.unreachable) == 0
    error_message = join(" ", [
      "Unreachable: ${join(", ", task.before.unreachable)}.",
      "A member that comes back later would continue the old cluster,",
      "so every host must be reachable, to stop and mask it, or be listed as lost.",
      "If these hosts are permanently lost: --var lost=${join(",", concat(local.lost, task.before.unreachable))}.",
    ])
  }

  task "assert" "lost_are_silent" {
    locked    = true
    condition = length(task.before.answering) == 0
    error_message = join(" ", [
      "A member still answers on hosts listed as lost: ${join(", ", task.before.answering)}.",
      "Remove them from the list, so that they are stopped with the others.",
    ])
  }

  task "assert" "quorum_is_lost" {
    locked    = true
    condition = !task.before.quorum
    error_message = join(" ", [
      "The cluster has a quorum (Q12): ${join(", ", task.before.serving)} serve. ${local.cluster_problems}.",
    ])
  }

  task "stat" "above_data" {
    on_each  = local.reachable
    parallel = length(local.reachable)
    path     = local.above
    follow   = true
  }

  # Data that is moved without its log is lost, and members with another data directory would not start with the
  # restored data.
  task "etcd_settings" "settings" {
    on_each   = local.reachable
    parallel  = length(local.reachable)
    moves_log = true
  }

  task "assert" "settings_fit" {
    locked    = true
    condition = alltrue([for name, s in task.settings : length(s.problems) == 0])
    error_message = join(" ", [
      "The settings of etcd do not match the inventory: ${join("; ", local.settings_problems)}.",
      "Correct them, or the inventory, first.",
    ])
  }

  # restore-v3 checks them too, but only after the members were stopped.
  task "etcd_certificates" "certificates" {
    on_each   = local.hosts
    parallel  = length(local.hosts)
    member    = target.member
    alone     = length(local.hosts) == 1
    valid_for = "1h"
  }

  task "assert" "certificates_fit" {
    condition = alltrue([for name, r in task.certificates : r.ok])
    error_message = format(
      "The certificates do not allow these hosts to run the restored cluster: %s.",
      join("; ", flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])),
    )
  }

  # The database of a running member is locked, but its log can be read.
  task "etcd_data_dir" "data" {
    on_each  = local.reachable
    parallel = length(local.reachable)
  }
}

phase "choose" {
  description = "Stop the surviving members, which cannot serve without a quorum, and compare their data."

  task "confirm" "other_cluster" {
    when = length(task.before.other_ids) > 0
    message = join(" ", [
      "etcd of another cluster runs on hosts of members. These have its data: ${join(", ", task.before.other)}.",
      "It will be stopped, and its clients will get other data. Its own data is set aside.",
    ])
    typed = "replace cluster ${join(" and ", task.before.other_ids)}"
  }

  # restore-v3 asks too, but only after the members were stopped.
  task "confirm" "without_tls" {
    when = local.less_secure != ""
    message = join(" ", [
      "The old cluster had TLS, and the restored one would lose it. To keep it, abort this run, and begin again when",
      "the inventory has the tls block, a server_tls block, and https in all peer URLs. ${local.less_secure}",
    ])
    typed = "restore with http"
  }

  task "confirm" "stop" {
    message = join(" ", [
      "Stop etcd on ${join(", ", local.reachable[*].name)},",
      "to compare their data and continue with the latest?${local.clients}",
    ])
  }

  task "systemd_unit" "halt" {
    on_each             = local.reachable
    parallel            = length(local.reachable)
    unit                = cluster.unit
    state               = "masked"
    allow_downtime      = true
    only_without_quorum = length(task.before.other_ids) == 0
  }

  task "etcd_data_dir" "left" {
    on_each  = local.reachable
    parallel = length(local.reachable)
    wal_dir  = task.settings[target.name].wal_dir == "" ? null : task.settings[target.name].wal_dir
  }

  task "etcd_survivor" "best" {
    host           = var.survivor == null ? null : var.survivor.name
    even_if_behind = var.even_if_behind
    databases = { for name, d in task.left : name => {
      whole      = d.whole
      revision   = d.revision
      applied    = d.applied
      keys_hash  = d.keys_hash
      cluster_id = d.cluster_id
    } }
    remains = [for name, d in task.left : {
      host     = name
      readable = d.log_readable && !d.locked && d.exists
      problem  = d.problem
      term     = d.term
      index    = d.index
      removed  = d.removed
      learner  = d.learner
    }]
  }

  rescue {
    # No data was changed, so members that were running may start again.
    task "systemd_unit" "release" {
      on_each  = local.reachable
      parallel = length(local.reachable)
      when     = contains(keys(task.halt), target.name)
      unit     = cluster.unit
      state    = "unmasked"
    }

    # A member with damaged data was only being restarted by systemd, and would fail again.
    task "systemd_unit" "go_on" {
      on_each  = local.reachable
      parallel = length(local.reachable)
      when = (
        contains(keys(task.halt), target.name)
        && contains(task.before.running, target.name)
        && (task.data[target.name].locked || task.data[target.name].problem == "")
      )
      unit  = cluster.unit
      state = "started"
      wait  = false
    }
  }
}

# The survivor's database is used as a snapshot without a checksum. Writes that are only in its log are lost.
phase "restore" {
  description = "Restore the survivor's database for a new cluster."

  task "playbook" "restore" {
    source = "restore-v3.hcl"
    with = {
      snapshot               = "${cluster.on[task.best.host].data_dir}/member/snap/db"
      snapshot_on            = [for h in cluster.members : h if h.name == task.best.host][0]
      snapshot_from_data_dir = true
      lost                   = var.lost
      hosts                  = var.hosts
      grow                   = var.grow
      even_if_alarm          = var.even_if_alarm
      quarantine             = var.quarantine
      revision_bump          = var.revision_bump
      keep_revision          = var.keep_revision
      form_timeout           = var.form_timeout
    }
  }
}

output "survivor" {
  value       = task.best.host
  description = "The host whose data the cluster continues with."
}

output "revision" {
  value       = task.restore.revision
  description = "The revision that the cluster started with: that of the survivor's database, unless it was raised."
}

output "lost_revisions" {
  value       = task.restore.lost_revisions
  description = "How many revisions of the readable members are missing in the cluster. Revisions that only lost members had are not counted."
}

output "clients" {
  value       = task.restore.clients
  description = "What to do about clients that have simple tokens of the old cluster; null if there can be none."
}

output "watchers" {
  value       = task.restore.watchers
  description = "What to do about clients that continue to watch; null if none are known."
}

output "space" {
  value       = task.restore.space
  description = "What to do about a database that is larger than etcd's quota; null if it is not."
}

output "alarms" {
  value       = task.restore.alarms
  description = "What to do about alarms that came with the data; null if there are none."
}

output "boot" {
  value       = task.restore.boot
  description = "What to do about hosts that do not start etcd when they boot; null if all do."
}

output "cluster_id" {
  value       = task.restore.cluster_id
  description = "The ID of the new cluster, hex. Members of the old cluster have another cluster ID and cannot join."
}

output "token" {
  value       = task.restore.token
  description = "The initial cluster token from now on. Write it into the inventory, and also the cluster's ID if the inventory has one."
}

output "old_data" {
  value       = task.restore.old_data
  description = "The directory that has the old data, on each host."
}

output "inventory_members" {
  value       = task.restore.inventory_members
  description = "The value that members of the cluster must have in the inventory from now on."
}
