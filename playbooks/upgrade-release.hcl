playbook "upgrade-release" {
  language    = 1
  version     = "1.0.0"
  description = "Move all members to one version of etcd, one at a time, the leader last. upgrade calls this playbook for each version on the upgrade path."
}

variable "to" {
  type        = string
  description = "The version, such as 3.6.16: of the same minor version or of the next one."
}

variable "clear_log" {
  type        = list(string)
  default     = []
  description = "The names of the hosts whose members have requests in their WAL that this version refuses: see upgrade-member."
}

variable "also_images" {
  type        = list(string)
  default     = []
  description = "Further versions on the upgrade path. Where etcd runs in a container, their images are fetched before the first restart too."
}

include "upgrade/source" {}
include "restart/options" {}

locals {
  # The last voter leads meanwhile, and not whoever leads now: that may be another member when a run is resumed.
  voters = [for h in local.hosts : h if !local.members[h.name].learner]
  leader = local.members[reverse(local.voters)[0].name].id
}

phase "survey" {
  description = "Check that every member is healthy."

  task "etcd_members" "before" {}

  task "etcd_health" "before_health" {
    timeout = var.health_timeout

    retry { until = self.ok }
  }

  task "assert" "all_healthy" {
    locked        = true
    condition     = task.before_health.ok
    error_message = "Nothing was changed for etcd ${var.to}, because not every member is healthy: ${join("; ", task.before_health.problems)}."
  }

  include "upgrade/all-members" {}
}

phase "upgrade" {
  description = "Change one member at a time; each must be healthy again before the next."

  # So that no restart waits for the network, and a network link that fails leaves no cluster of two versions.
  task "etcd_program_send" "send" {
    on_all      = local.hosts
    version     = var.to
    also_images = var.also_images
    source      = var.source
    sha256      = var.sha256
  }

  # So that the leadership does not move from member to member as they restart.
  task "etcd_move_leader" "lead_first" { to = local.leader }

  # Learners first, since the quorum does not depend on them.
  task "playbook" "upgrade" {
    for_each = concat([for h in local.hosts : h if local.members[h.name].learner], local.voters)
    source   = "upgrade-member.hcl"
    with = {
      member         = each.value
      to             = var.to
      heir           = each.value.name == local.voters[0].name ? null : local.voters[0]
      clear_log      = contains(var.clear_log, each.value.name)
      source         = var.source
      sha256         = var.sha256
      allow_downtime = var.allow_downtime
      health_timeout = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Let the last member lead again, and wait until the cluster and the data of every member have changed to the new version."

  # A new leader changes the cluster's version at once, and not some seconds later. And the members take every version
  # in the same order: the data of 3.5 knows members that were added before 3.5.20 only once these have started again.
  task "etcd_move_leader" "lead_again" { to = local.leader }

  task "etcd_health" "after" {
    wait_for = "serving"
    release  = version_minor(var.to)
    timeout  = var.health_timeout
  }
}

output "version" {
  value       = task.after.version
  description = "The cluster version."
}
