playbook "configure-member" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Change settings of etcd on one host. If its member does not come back, it gets its old settings again. configure calls this playbook for each member."
}

variable "member" {
  type        = host
  description = "The host whose etcd is configured. Its member may be unhealthy; all others must be healthy."
}

variable "set" {
  type        = map(string)
  description = "The settings: flags of etcd and their values, such as quota-backend-bytes=8GiB,pre-vote=true. An empty value removes a setting."
}

variable "client_scheme" {
  type        = string
  default     = null
  nullable    = true
  description = "For enable-tls: both serves clients with https beside http, and https without it."
}

variable "peer_scheme" {
  type        = string
  default     = null
  nullable    = true
  description = "For enable-tls: https gives the peer URLs that scheme. The member list must have them already."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Restart the member even if the cluster serves nobody meanwhile, as in a cluster of one or two members."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long the member may take to be healthy again after its restart."
}

locals {
  own    = etcd::member_for(task.before.members, var.member)
  voters = length([for m in task.before_health.members : m if !m.learner])

  # A restart that was refused has changed nothing.
  restarted = task.restart.status != "skipped" && coalesce(task.restart.changed, true)

  # Why the cluster cannot do without a member.
  too_few_voters = (
    local.voters == 1 ? "The cluster has only one voter" : "The cluster has only two voters, and needs both"
  )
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

  # An alarm does not matter here: a higher quota is a way out of one.
  task "assert" "others_serve" {
    locked    = true
    condition = alltrue([for m in task.before_health.members : m.serves if !m.learner && m.id != local.own.id])
    error_message = join(" ", [
      "Other members than ${var.member.name} do not serve: ${join("; ", task.before_health.problems)}.",
      "Nothing was changed on ${var.member.name}. Correct this first.",
    ])
  }
}

phase "change" {
  description = "Change the settings where the host has them, and restart the member if it does not use them yet."

  task "etcd_configure" "configure" {
    on            = var.member
    settings      = var.set
    client_scheme = var.client_scheme
    peer_scheme   = var.peer_scheme
    keep          = true
  }

  task "assert" "keeps_quorum" {
    when      = task.configure.restart
    condition = var.allow_downtime || etcd::tolerance(local.voters) > 0 || local.own.learner
    error_message = join(" ", [
      "${local.too_few_voters}, so it serves nobody while a member restarts with its new settings.",
      "To accept that, use --var allow_downtime=true.",
    ])
  }

  # So that clients wait for no election. Does nothing if another member leads.
  task "etcd_move_leader" "hand_over" {
    when = task.configure.restart
    from = local.own.id
  }

  task "systemd_unit" "restart" {
    when           = task.configure.restart
    on             = var.member
    unit           = cluster.unit
    state          = "restarted"
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  # Only this member counts here: if another one fails, the settings of this one are not the reason.
  task "etcd_health" "serves" {
    when    = task.configure.restart
    timeout = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = anytrue([for m in self.members : m.serves if m.id == local.own.id])
    }

    postcondition {
      condition = anytrue([for m in self.members : m.serves if m.id == local.own.id])
      error_message = join(" ", [
        "${var.member.name} does not serve with the new values of ${join(", ", task.configure.settings)}:",
        "${join("; ", self.problems)}.",
      ])
    }
  }

  task "etcd_configure_done" "done" {
    when = task.configure.changed
    on   = var.member
  }

  rescue {
    task "systemd_journal" "why" {
      on    = var.member
      unit  = cluster.unit
      lines = 50
    }

    task "etcd_configure_undo" "undo" {
      on = var.member
    }

    # After a restart, the member has stopped serving, so another one costs the cluster nothing more. Without one, it
    # runs with its old settings, unless somebody has restarted it meanwhile.
    task "systemd_unit" "start_again" {
      when           = local.restarted || coalesce(task.undo.changed, false)
      on             = var.member
      unit           = cluster.unit
      state          = local.restarted ? "restarted" : "started"
      allow_downtime = var.allow_downtime
      timeout        = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that the whole cluster is healthy again."

  task "etcd_health" "after" {
    when    = task.configure.restart
    timeout = var.health_timeout

    retry {
      attempts     = 1000
      interval     = "50ms"
      backoff      = 1.25
      max_interval = "2s"
      until        = alltrue(self.members[*].serves) && self.lag <= 1000
    }

    postcondition {
      condition = alltrue(self.members[*].serves) && self.lag <= 1000
      error_message = join(" ", [
        "${var.member.name} runs with its new settings, but the cluster is not healthy: ${join("; ", self.problems)}.",
      ])
    }
  }
}

output "changed" {
  value       = task.configure.changed
  description = "Whether a file of the host had to be changed."
}

output "extra_args" {
  value       = task.configure.extra_args
  description = "Under kubeadm: the settings as the manifest has them, for extraArgs."
}
