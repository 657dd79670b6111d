playbook "promote-member" {
  language    = 1
  version     = "1.0.0"
  description = "Promote a leftover learner to a voter, once it has caught up."
}

headline {
  text          = "make the learner ${join(", ", local.chosen[*].name)} a voter"
  way_back      = "none: a voter can only be removed"
  nothing_to_do = "the cluster has no such learner"
}

variable "member" {
  type        = host
  default     = null
  description = "The host of the learner. Default: the only learner of the cluster."
}

include "health-timeout" {}

locals {
  learners = [for m in task.before_health.members : m if m.learner]
  chosen   = var.member == null ? local.learners : [for m in task.before_health.members : m if m.host == var.member.name]
  down     = [for m in local.chosen : m if !m.serves]

  # For the message if there is not exactly one member to promote.
  why_not_clear = (
    var.member == null
    ? "The cluster has several learners. Name one of them: --var member=HOST"
    : "No member of the running cluster has the peer URL of ${var.member.name}"
  )
  member_names = [for m in task.before_health.members : "${m.name == "" ? m.id : m.name}${m.learner ? " (learner)" : ""}"]
}

phase "survey" {
  description = "Find the learner, and check that it runs."

  # It may just have been started.
  task "etcd_health" "before_health" {
    timeout = var.health_timeout

    retry { until = alltrue([for m in self.members : m.serves if m.learner]) }
  }

  task "assert" "is_clear" {
    condition     = length(local.chosen) == 1 || var.member == null && length(local.chosen) == 0
    error_message = "${local.why_not_clear}. Members: ${join(", ", local.member_names)}."
  }

  task "assert" "runs" {
    condition     = length(local.down) == 0
    error_message = "${join(", ", [for m in local.down : m.host == "" ? m.id : m.host])} does not serve, so it cannot catch up. Start etcd there; or remove the member: `etcdplay run remove-member --var id=${join(",", local.down[*].id)}`. Problems: ${join("; ", task.before_health.problems)}."
  }
}

phase "promote" {
  description = "Wait until the learner has caught up, and promote it."
  when        = length(local.chosen) > 0

  task "etcd_member_promote" "promote" {
    id      = local.chosen[0].id
    timeout = var.health_timeout
  }
}

phase "prove" {
  description = "Check that the new voter serves."

  task "etcd_health" "proof" {
    wait_for = "serving"
    members  = local.chosen[*].id
    timeout  = var.health_timeout
  }
}

output "promoted" {
  value       = length(local.chosen) == 0 ? null : local.chosen[0].name
  description = "The name of the member; null if the cluster had no learner."
}

output "voters" {
  value       = length([for m in task.proof.members : m if !m.learner])
  description = "How many voters the cluster has now."
}

include "proved-members" {}
