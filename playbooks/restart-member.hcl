playbook "restart-member" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Restart etcd on one host, and wait until its member is healthy again. rolling-restart calls this playbook for each member."
}

variable "member" {
  type        = host
  description = "The host whose etcd is restarted. Its member may be unhealthy; all others must be healthy."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart the member even if the cluster accepts no writes without it, such as a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long the member may take to be healthy again after the restart."
}

locals {
  own = etcd::member_for(task.before.members, var.member)
}

phase "survey" {
  description = "Check that the other members are healthy."

  task "etcd_members" "before" {}

  task "assert" "is_member" {
    condition     = local.own != null
    error_message = "No member of the running cluster has the peer URL of ${var.member.name}."
  }

  # A member that has just been restarted may need a moment until it serves.
  task "etcd_health" "before_health" {
    timeout = var.health_timeout

    retry {
      attempts     = 8
      interval     = "100ms"
      backoff      = 2
      max_interval = "2s"
      until        = alltrue([for m in self.members : m.serves if !m.learner && m.id != local.own.id])
    }
  }

  # An alarm does not matter here: a full database is a common reason for a restart with a higher quota.
  task "assert" "others_serve" {
    locked    = true
    condition = alltrue([for m in task.before_health.members : m.serves if !m.learner && m.id != local.own.id])
    error_message = join(" ", [
      "Other members than ${var.member.name} do not serve: ${join("; ", task.before_health.problems)}.",
      "Nothing was restarted. Correct this first.",
    ])
  }
}

phase "restart" {
  description = "Restart the member, and wait until it has caught up."

  # So that clients wait for no election. Does nothing if another member leads.
  task "etcd_move_leader" "hand_over" {
    from = local.own.id
  }

  task "systemd_unit" "restart" {
    on             = var.member
    unit           = cluster.unit
    state          = "restarted"
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  task "etcd_health" "after" {
    timeout = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = alltrue(self.members[*].serves) && self.lag <= 1000
    }

    postcondition {
      condition     = alltrue(self.members[*].serves) && self.lag <= 1000
      error_message = "${var.member.name} was restarted, but the cluster is not healthy: ${join("; ", self.problems)}."
    }
  }

  rescue {
    task "systemd_journal" "why" {
      on    = var.member
      unit  = cluster.unit
      lines = 50
    }
  }
}
