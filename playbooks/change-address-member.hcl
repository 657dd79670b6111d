playbook "change-address-member" {
  language    = 1
  version     = "1.0.0"
  description = "Change the URLs of one member to those of its host in the inventory. The cluster must have a quorum. change-address calls this playbook for each member."
}

include "member" {}

variable "id" {
  type        = string
  description = "The ID of the member, hex, as stored in the data on the host."
}

variable "restart" {
  default     = true
  description = "Restart etcd even if its settings have the URLs already. With false, it is restarted only if they change."
}

variable "served" {
  default     = false
  description = "The member serves at its old address, so it goes back there if it cannot start at the new one."
}

variable "allow_downtime" {
  default     = false
  description = "Restart the member even if the cluster may accept no writes without it."
}

include "short-timeout" {}

phase "move" {
  description = "Start the member at its new address, tell the others, and wait until it serves."
  on          = var.member

  task "etcd_configure" "new_urls" {
    member = var.member.member
    moves  = true
    keep   = var.served
  }

  task "systemd_unit" "unmask" { state = "unmasked" }

  # It may not become active before the others know its address, so this does not wait.
  task "systemd_unit" "restart_moved" {
    when           = var.restart || task.new_urls.restart
    state          = "restarted"
    wait           = false
    keep_release   = true
    allow_downtime = var.allow_downtime
  }

  task "wait" "listens" {
    for_each = [var.member.member.peer_urls[0], var.member.member.client_urls[0]]
    when     = var.served && task.new_urls.changed && startswith(each.value, "http")
    on       = var.member
    address  = hostport(each.value)
    timeout  = var.health_timeout
  }

  task "etcd_configure_done" "started" { when = var.served && task.new_urls.changed }

  task "etcd_health" "quorum" {
    require = "quorum"
    timeout = var.health_timeout

    retry {
      attempts     = 20
      interval     = "100ms"
      backoff      = 1.5
      max_interval = "2s"
    }
  }

  task "etcd_member_update" "update" {
    id        = var.id
    peer_urls = var.member.member.peer_urls
    moved     = true
  }

  task "etcd_service" "serving" {
    wait    = true
    timeout = var.health_timeout
  }

  rescue {
    task "etcd_configure_undo" "old_urls" { when = var.served }

    task "systemd_unit" "start_as_before" {
      when           = task.old_urls.changed == true && task.restart_moved.status != "skipped"
      state          = "restarted"
      allow_downtime = var.allow_downtime
    }
  }
}
