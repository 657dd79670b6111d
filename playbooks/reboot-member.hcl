playbook "reboot-member" {
  language         = 1
  required_version = ">= 0.1.0, < 2.0.0"
  version          = "1.0.0"
  description      = "Reboot one host, and wait until its member is healthy again. rolling-reboot calls this playbook for each member."
}

variable "member" {
  type        = host
  description = "The host to reboot. Its member may be unhealthy; all others must be healthy."
}

variable "command" {
  type        = string
  default     = ""
  description = "A command for /bin/sh that runs on the host before its reboot. If it fails, the host is not rebooted."
}

variable "allow_downtime" {
  type        = bool
  default     = false
  description = "Reboot even if the cluster accepts no writes without this member, such as a cluster of one or two members."
}

variable "command_timeout" {
  type        = string
  default     = "30m"
  description = "How long the command may take."
}

variable "boot_timeout" {
  type        = string
  default     = "15m"
  description = "How long the host may take until etcd is active again."
}

variable "health_timeout" {
  type        = string
  default     = "3m"
  description = "How long the member may take to be healthy after that."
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

  task "assert" "others_serve" {
    locked    = true
    condition = alltrue([for m in task.before_health.members : m.serves if !m.learner && m.id != local.own.id])
    error_message = join(" ", [
      "Other members than ${var.member.name} do not serve: ${join("; ", task.before_health.problems)}.",
      "It was not rebooted. Correct this first.",
    ])
  }
}

phase "reboot" {
  description = "Run the command, reboot the host, and wait until its member has caught up."

  # Before the command, since an update of packages may restart etcd.
  task "etcd_move_leader" "hand_over" {
    from = local.own.id
  }

  task "exec" "command" {
    when    = var.command != ""
    on      = var.member
    shell   = var.command
    timeout = var.command_timeout
  }

  # The command may have taken long enough for an election.
  task "etcd_move_leader" "hand_over_again" {
    when = var.command != ""
    from = local.own.id
  }

  task "reboot" "reboot" {
    on             = var.member
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.boot_timeout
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
      error_message = "${var.member.name} was rebooted, but the cluster is not healthy: ${join("; ", self.problems)}."
    }
  }
}
