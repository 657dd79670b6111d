playbook "reboot-member" {
  language    = 1
  version     = "1.0.0"
  description = "Reboot one host, and wait until its member is healthy again. rolling-reboot calls this playbook for each member."
}

include "restart/reboot-options" {}

phase "survey" {
  description = "Check that the other members are healthy."

  include "restart/one-member" {}
}

phase "reboot" {
  description = "Run the command, reboot the host, and wait until its member has caught up."

  # Before the command, since an update of packages may restart etcd.
  task "etcd_move_leader" "hand_over" { from = local.own.id }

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
    wait_for = "serving"
    timeout  = var.health_timeout
  }
}
