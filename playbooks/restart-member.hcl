playbook "restart-member" {
  language    = 1
  version     = "1.0.0"
  description = "Restart etcd on one host, and wait until its member is healthy again. rolling-restart calls this playbook for each member."
}

headline { text = "restart the member on ${var.member.name}" }

include "restart/options" {}

phase "survey" {
  description = "Check that the other members are healthy."

  include "restart/one-member" {}
}

phase "restart" {
  description = "Restart the member, and wait until it has caught up."
  on          = var.member

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "hand_over" { from = local.own.id }

  task "systemd_unit" "restart" {
    state          = "restarted"
    keep_release   = true
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  task "etcd_health" "after" {
    wait_for = "serving"
    timeout  = var.health_timeout
  }

  rescue {
    task "systemd_journal" "why" { lines = 50 }
  }
}
