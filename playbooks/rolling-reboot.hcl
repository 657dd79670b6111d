playbook "rolling-reboot" {
  language    = 1
  version     = "1.0.0"
  description = "Reboot the hosts of a healthy cluster one at a time, the leader last. A command can patch each host first."
}

headline {
  text = "reboot ${length(local.hosts)} of ${task.before.count} hosts, one at a time${var.command == "" ? "" : ", each after your command"}"
}

include "restart/reboot-options" {}

locals { stopping = [for name, m in local.members : name if !m.learner] }

phase "survey" {
  description = "Check that every member is healthy, and that each can start again."
  on_all      = local.hosts

  include "restart/all-members" {}

  task "assert" "all_serve" {
    locked        = true
    condition     = length(local.down) == 0
    error_message = "Nothing was rebooted, because not every member is healthy: ${join("; ", task.before_health.problems)}."
  }

  task "assert" "keeps_quorum" {
    condition     = var.allow_downtime || etcd::tolerance(length(local.voters)) > 0 || length(local.stopping) == 0
    error_message = "The cluster has fewer than three voters, so it is unavailable during a reboot. To accept that, use --var allow_downtime=true."
  }

  include "restart/certificates" {}
}

phase "reboot" {
  description = "Reboot one host at a time; its member must be healthy again before the next."

  task "playbook" "reboot" {
    for_each = local.order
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
