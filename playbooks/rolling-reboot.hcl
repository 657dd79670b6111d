playbook "rolling-reboot" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Reboot the hosts of a healthy cluster one at a time, the leader last. A command can patch each host first."
}

headline {
  text = join("", [
    "reboot ${length(local.hosts)} of ${task.before.count} hosts, one at a time",
    var.command == "" ? "" : ", each after your command",
  ])
}

variable "members" {
  type        = list(host)
  default     = null
  nullable    = true
  description = "The hosts to reboot. Default: those of all members of the cluster."

  validation {
    condition = (
      var.members == null
      || length(distinct(coalesce(var.members, [])[*].name)) == length(coalesce(var.members, []))
    )
    error_message = "A host is listed twice: ${join(", ", coalesce(var.members, [])[*].name)}."
  }
}

variable "command" {
  type        = string
  default     = ""
  description = "A command for /bin/sh that runs on each host before its reboot. If it fails, the run stops."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Reboot even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "command_timeout" {
  type        = string
  default     = "30m"
  description = "How long the command may take on each host."
}

variable "boot_timeout" {
  type        = string
  default     = "15m"
  description = "How long each host may take until etcd is active again. After that, the run stops."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long each member may take to be healthy after that."
}

locals {
  inventory = [for name, h in host : h if name != "localhost"]
  hosts = (
    var.members == null
    ? [for h in local.inventory : h if etcd::member_for(task.before.members, h) != null]
    : var.members
  )
  members  = { for h in local.hosts : h.name => etcd::member_for(task.before.members, h) }
  voters   = [for m in task.before_health.members : m if !m.learner]
  down     = [for m in local.voters : m if !m.serves]
  stopping = [for name, m in local.members : name if !m.learner]
  left_out = [for m in task.before_health.members : m.name == "" ? m.id : m.name if m.host == ""]
  unfit    = flatten([for name, r in task.certificates : [for p in r.problems : "${name}: ${p}"]])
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
      "Correct the inventory, or name the hosts to reboot: --var members=HOST,HOST.",
    ])
  }

  task "assert" "none_left_out" {
    condition = var.members != null || length(local.hosts) == task.before.count
    error_message = join(" ", [
      "These members are not in the inventory, and would not be rebooted: ${join(", ", local.left_out)}.",
      "Add them, or name the hosts to reboot: --var members=${join(",", local.hosts[*].name)}.",
    ])
  }

  task "assert" "all_serve" {
    locked    = true
    condition = length(local.down) == 0
    error_message = join(" ", [
      "Nothing was rebooted,",
      "because not every member is healthy: ${join("; ", task.before_health.problems)}.",
    ])
  }

  task "assert" "keeps_quorum" {
    condition = var.allow_downtime || etcd::tolerance(length(local.voters)) > 0 || length(local.stopping) == 0
    error_message = join(" ", [
      "The cluster has fewer than three voters, so it serves nobody during a reboot.",
      "To accept that, use --var allow_downtime=true.",
    ])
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
    error_message = "Nothing was rebooted, because these members could not rejoin: ${join("; ", local.unfit)}."
  }
}

phase "reboot" {
  description = "Reboot one host at a time; its member must be healthy again before the next."

  task "playbook" "reboot" {
    for_each = etcd::leader_last(local.hosts, task.before_health)
    source   = "reboot-member.hcl"
    with = {
      member          = each.value
      command         = var.command
      allow_downtime  = var.allow_downtime
      command_timeout = var.command_timeout
      boot_timeout    = var.boot_timeout
      health_timeout  = var.health_timeout
    }
  }
}
