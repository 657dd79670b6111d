playbook "move-data-member" {
  language    = 1
  version     = "1.0.0"
  description = "Move the data of one member to another directory or disk. If the member does not come back, it returns to its old directory. move-data calls this playbook for each member."
}

include "move-data/options" {}
include "restart/downtime" {}

locals {
  # A stop that was refused has changed nothing. A member that has served from the new directory stays there.
  stopped   = task.stop.status != "skipped" && coalesce(task.stop.changed, true)
  arrived   = task.serves.status == "ok" || task.done.status != "skipped"
  goes_back = local.stopped && !local.arrived
}

phase "survey" {
  description = "Check that the other members are healthy."

  include "restart/one-member" {}
}

phase "move" {
  description = "Stop the member, copy and verify its data, and start it in the new directory."
  on          = var.member

  task "etcd_data_prepare" "prepare" { to = local.to }

  task "assert" "keeps_quorum" {
    when          = task.prepare.moves
    condition     = local.can_restart
    error_message = local.downtime
  }

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "hand_over" {
    when = task.prepare.moves
    from = local.own.id
  }

  # Not even a reboot starts etcd until data and settings agree again.
  task "systemd_unit" "stop" {
    when           = task.prepare.moves
    state          = "masked"
    allow_downtime = var.allow_downtime
  }

  task "etcd_data_move" "move" {
    when    = task.prepare.moves
    from    = task.prepare.from
    to      = local.to
    timeout = var.copy_timeout
  }

  task "etcd_configure" "configure" {
    when        = task.prepare.moves
    data_dir    = local.to
    data_dropin = task.prepare.dropin
    keep        = true
  }

  task "systemd_unit" "unmask" {
    when  = task.prepare.moves
    state = "unmasked"
  }

  task "systemd_unit" "start" {
    when    = task.prepare.moves
    state   = "started"
    timeout = var.health_timeout
  }

  # Only this member counts here: if another one fails, the new directory is not the reason.
  task "etcd_health" "serves" {
    when     = task.prepare.moves
    wait_for = "serving"
    members  = [local.own.id]
    timeout  = var.health_timeout
  }

  task "etcd_configure_done" "done" { when = task.prepare.moves }

  rescue {
    task "systemd_journal" "why" { lines = 50 }

    task "etcd_configure_done" "stay" { when = local.arrived }

    task "systemd_unit" "stop_again" {
      when           = local.goes_back && task.unmask.status != "skipped"
      state          = "masked"
      allow_downtime = var.allow_downtime
    }

    # Takes along whatever etcd has written in the new directory, so the member never returns to stale data.
    task "etcd_data_move" "move_back" {
      when    = local.goes_back && task.move.status != "skipped"
      from    = local.to
      to      = task.prepare.from
      timeout = var.copy_timeout
    }

    task "etcd_configure_undo" "undo" { when = local.goes_back }

    task "systemd_unit" "unmask_again" {
      when  = local.goes_back
      state = "unmasked"
    }

    task "systemd_unit" "start_again" {
      when    = local.goes_back
      state   = "started"
      timeout = var.health_timeout
    }
  }
}

phase "prove" {
  description = "Check that the whole cluster is healthy again."

  task "etcd_health" "after" {
    when     = task.prepare.moves
    wait_for = "serving"
    timeout  = var.health_timeout
  }
}

output "moved" {
  value       = task.prepare.moves
  description = "Whether the data had to be moved."
}

output "inventory" {
  value       = task.prepare.inventory
  description = "Whether the inventory still states the old data_dir for this host."
}
