playbook "configure-member" {
  language    = 1
  version     = "1.0.0"
  description = "Change settings of etcd on one host. If its member does not come back, the old settings are restored. configure calls this playbook for each member."
}

variable "set" {
  type        = map(string)
  description = "The settings: flags of etcd and their values, such as quota-backend-bytes=8GiB,pre-vote=true. An empty value removes a setting."
}

variable "client_scheme" {
  type        = string
  default     = null
  description = "For enable-tls: \"both\" serves clients over http and https, and \"https\" only over https."
}

variable "peer_scheme" {
  type        = string
  default     = null
  description = "For enable-tls: \"https\" changes the peer URLs to https. The member list must already have the new URLs."
}

include "restart/options" {}
include "restart/downtime" {}

locals {
  # A restart that was refused has changed nothing.
  restarted = task.restart.status != "skipped" && coalesce(task.restart.changed, true)
}

phase "survey" {
  description = "Check that the other members are healthy."

  include "restart/one-member" {}
}

phase "change" {
  description = "Change the settings where the host has them, and restart the member if it does not use them yet."
  on          = var.member

  task "etcd_configure" "configure" {
    settings      = var.set
    client_scheme = var.client_scheme
    peer_scheme   = var.peer_scheme
    keep          = true
  }

  task "assert" "keeps_quorum" {
    when          = task.configure.restart
    condition     = local.can_restart
    error_message = local.downtime
  }

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "hand_over" {
    when = task.configure.restart
    from = local.own.id
  }

  task "systemd_unit" "restart" {
    when           = task.configure.restart
    state          = "restarted"
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  # Only this member counts here: if another one fails, the settings of this one are not the reason.
  task "etcd_health" "serves" {
    when     = task.configure.restart
    wait_for = "serving"
    members  = [local.own.id]
    timeout  = var.health_timeout
  }

  task "etcd_configure_done" "done" { when = task.configure.changed }

  rescue {
    task "systemd_journal" "why" { lines = 50 }

    task "etcd_configure_undo" "undo" {}

    # After a restart, the member has stopped serving, so another one costs the cluster nothing more. Without one, it
    # runs with its old settings, unless somebody has restarted it meanwhile.
    task "systemd_unit" "start_again" {
      when           = local.restarted || coalesce(task.undo.changed, false)
      state          = local.restarted ? "restarted" : "started"
      allow_downtime = var.allow_downtime
      timeout        = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that the whole cluster is healthy again."

  task "etcd_health" "after" {
    when     = task.configure.restart
    wait_for = "serving"
    timeout  = var.health_timeout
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
