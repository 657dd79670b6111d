playbook "upgrade-release" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Take all members to one version of etcd, one at a time, the leader last. upgrade calls this playbook for each release on its way."
}

variable "to" {
  type        = string
  description = "The version, such as 3.6.16: of the same minor release or of the next one."
}

variable "clear_log" {
  type        = list(string)
  default     = []
  description = "The names of the hosts whose members have requests in their log that this version refuses: see upgrade-member."
}

variable "source" {
  type        = string
  default     = null
  nullable    = true
  description = "Where the program comes from: see upgrade."
}

variable "sha256" {
  type        = string
  default     = null
  nullable    = true
  description = "The checksums of the source: see upgrade."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart members even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long each member may take to be healthy again after its restart, and the cluster to change its version."
}

locals {
  hosts   = [for name, h in host : h if name != "localhost" && etcd::member_for(task.before.members, h) != null]
  members = { for h in local.hosts : h.name => etcd::member_for(task.before.members, h) }
  minor   = "${version_minor(var.to)}."

  # The last voter leads meanwhile, and not whoever leads now: that may be another member when a run is resumed.
  voters = [for h in local.hosts : h if !local.members[h.name].learner]
  leader = local.members[reverse(local.voters)[0].name].id

  # The members that are not in the inventory.
  left_out = [for m in task.before_health.members : m.name == "" ? m.id : m.name if m.host == ""]
}

phase "survey" {
  description = "Check that every member is healthy."

  task "etcd_members" "before" {}

  task "etcd_health" "before_health" {
    timeout = var.health_timeout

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
      "Nothing was changed for etcd ${var.to}, because not every member is healthy:",
      "${join("; ", task.before_health.problems)}.",
    ])
  }

  task "assert" "none_left_out" {
    condition = length(local.hosts) == task.before.count
    error_message = join(" ", [
      "These members are not in the inventory, and would keep their version: ${join(", ", local.left_out)}. Add them.",
    ])
  }
}

phase "upgrade" {
  description = "Change one member at a time; each must be healthy again before the next."

  # So that no restart waits for the network, and a line that fails leaves no cluster of two versions.
  task "etcd_program_send" "send" {
    on_each  = local.hosts
    parallel = length(local.hosts)
    version  = var.to
    source   = var.source
    sha256   = var.sha256
  }

  # So that the leadership does not move from member to member as they restart.
  task "etcd_move_leader" "lead_first" {
    to = local.leader
  }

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
  description = "Let the last member lead again, and wait until the cluster and the data of every member have changed to the release."

  # A new leader changes the cluster's version at once, and not some seconds later. And the members take every release
  # in the same order: the data of 3.5 knows members that were added before 3.5.20 only once these have started again.
  task "etcd_move_leader" "lead_again" {
    to = local.leader
  }

  # Members before 3.6 have no version of their data.
  task "etcd_health" "after" {
    timeout = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "500ms"
      until = (
        startswith(self.version, local.minor)
        && alltrue([for m in self.members : m.storage_version == "" || startswith(m.storage_version, local.minor)])
      )
    }

    postcondition {
      condition = (
        startswith(self.version, local.minor)
        && alltrue([for m in self.members : m.storage_version == "" || startswith(m.storage_version, local.minor)])
      )
      error_message = format(
        "All members run etcd %s, but the cluster still works as %s, and the data of the members as %s. %s",
        var.to,
        self.version,
        join(", ", distinct([for m in self.members : m.storage_version == "" ? "unknown" : m.storage_version])),
        "Look into the journal of the leader, ${self.leader}.",
      )
    }
  }
}

output "version" {
  value       = task.after.version
  description = "The version by which the members work together."
}
