playbook "rolling-restart" {
  language    = 1
  version     = "1.0.0"
  description = "Restart the members of a healthy cluster one at a time, the leader last."
}

headline { text = "restart ${length(local.due)} of ${task.before.count} members, one at a time" }

variable "only_outdated" {
  default     = false
  description = "Restart only the members whose unit files, settings or binary have changed since their etcd started."
}

include "restart/options" {}

locals {
  # The hosts to restart, in order.
  due        = [for h in local.order : h if !var.only_outdated || task.outdated[h.name].outdated]
  due_voters = [for h in local.due : h.name if contains(local.stopping, h.name)]

  # How many voters may be stopped, and which are among the hosts.
  spare    = etcd::tolerance(length(local.voters))
  stopping = [for name, m in local.members : name if !m.learner]

  # What would keep a member from starting again.
  managed = [for name, s in task.settings : "${s.manager} on ${name}" if s.manager != ""]

  too_few_voters = "The cluster has only ${length(local.voters) == 1 ? "one voter" : "two voters, and needs both"}"

  # What to do if only one member is down, and its host is known.
  one_is_down     = length(local.down) == 1 && alltrue([for m in local.down : m.host != ""])
  one_down_advice = !local.one_is_down ? "" : " To start that member again: `etcdplay run restart-member --var member=${join("", local.down[*].host)}`."
}

phase "survey" {
  description = "Check that every member is healthy, and that each can start again."
  on_all      = local.hosts

  include "restart/all-members" {}

  # An alarm does not matter: a full database is a common reason to restart with a higher quota.
  task "assert" "all_serve" {
    locked        = true
    condition     = length(local.down) == 0
    error_message = "Nothing was restarted, because not every member is healthy: ${join("; ", task.before_health.problems)}.${local.one_down_advice}"
  }

  task "etcd_outdated" "outdated" { when = var.only_outdated }

  task "assert" "keeps_quorum" {
    condition     = var.allow_downtime || local.spare > 0 || length(local.due_voters) == 0
    error_message = "${local.too_few_voters}, so it is unavailable while a member restarts. To accept that, use --var allow_downtime=true."
  }

  # Also proves that every host is reachable.
  task "etcd_settings" "settings" {}

  task "assert" "no_manager" {
    condition     = length(local.managed) == 0
    error_message = "etcd is managed by another program, and only that program may restart it: ${join(", ", local.managed)}. Restart it there on one host at a time, the leader last. Before each restart: `etcdplay run move-leader --var from=HOST`."
  }

  # Otherwise a flag that an updated etcd no longer supports would show up only as a failed start.
  task "etcd_flags" "flags" {}

  include "restart/certificates" {}
}

phase "restart" {
  description = "Restart one member at a time; each must be healthy again before the next."

  task "playbook" "restart" {
    for_each = local.due
    source   = "restart-member.hcl"
    with     = { member = each.value, allow_downtime = var.allow_downtime, health_timeout = var.health_timeout }
  }
}
