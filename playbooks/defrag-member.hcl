playbook "defrag-member" {
  language    = 1
  version     = "1.0.0"
  description = "Make the database file of one member smaller. defrag and free-space call this playbook for each member."
}

variable "id" {
  type        = string
  description = "The ID of the member, hex. Unlike a host, it also names a member that is not in the inventory."
}

variable "min_free" {
  default     = "0"
  description = "Do nothing if the file has less unused space than this, such as 100MiB."
}

include "offline" {}
include "restart/options" {}

locals {
  # With 0, the size does not matter, so the plan need not know it.
  worth = (
    parse_size(var.min_free) == 0
    ? true
    : alltrue([for m in task.space.members : m.free >= parse_size(var.min_free) if m.id == var.id])
  )

  # When the leadership moves, writes that are under way can wait 7 s for an answer. While an alarm stops all writes,
  # that would only delay the first one that is accepted again, unless the defragmentation takes long.
  stopped = length([for a in task.before_health.alarms : a if endswith(a, ": NOSPACE")]) > 0
  brief   = alltrue([for m in task.space.members : m.in_use < parse_size("256MiB") if m.id == var.id])

  stops    = var.offline ? local.worth : false
  own_host = join("", [for m in task.before_health.members : m.host if m.id == var.id])
}

phase "survey" {
  description = "Check that the other members serve, and whether the file can become smaller."

  # The member before this one may need a moment until it serves again.
  task "etcd_health" "before_health" {
    timeout = var.health_timeout

    retry { until = alltrue([for m in self.members : m.serves if !m.learner && (m.id == var.id || !var.allow_downtime)]) }
  }

  # Alarms do not matter: a full database is a common reason for a defragmentation.
  task "assert" "all_serve" {
    locked = true
    condition = alltrue([
      for m in task.before_health.members : m.serves if !m.learner && (m.id == var.id || !var.allow_downtime)
    ])
    error_message = "Not every member is serving, so no further member is defragmented: ${join("; ", task.before_health.problems)}."
  }

  task "etcd_space" "space" {}
}

phase "defragment" {
  description = "Move the leadership away if necessary, defragment the member, and wait until it serves again."
  when        = !var.offline

  # While the leader is being defragmented, clients of all members cannot renew their leases. Does nothing if
  # another member leads.
  task "etcd_move_leader" "hand_over" {
    when = local.worth && !(local.stopped && local.brief)
    from = var.id
  }

  task "etcd_defragment" "defragment" {
    id             = var.id
    min_free       = var.min_free
    allow_downtime = var.allow_downtime
  }

  task "etcd_health" "after" {
    wait_for  = "serving"
    members   = [var.id]
    as_before = task.before_health.members
    timeout   = var.health_timeout
  }
}

phase "offline" {
  description = "Stop the member, defragment its database file, start it, and wait until it serves again."
  when        = local.stops
  on          = host[local.own_host]

  # Refuses a member that could not be stopped, defragmented on its host, and started again.
  task "etcd_defragment_check" "can_stop" { id = var.id }

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "step_down" { from = var.id }

  task "clock" "began" {}

  # No mask is needed: etcd can start at any moment, with the old file or with the new one.
  task "systemd_unit" "stop" {
    state          = "stopped"
    allow_downtime = var.allow_downtime
  }

  task "etcd_defragment_file" "shrink" { path = task.can_stop.database }

  task "systemd_unit" "start" {
    state   = "started"
    timeout = var.health_timeout
  }

  task "etcd_health" "serves" {
    wait_for  = "serving"
    members   = [var.id]
    as_before = task.before_health.members
    timeout   = var.health_timeout
  }

  task "etcd_defragment_done" "done" {
    since          = task.began.now
    size_before    = task.can_stop.bytes
    allow_downtime = var.allow_downtime
    timeout        = var.health_timeout
  }

  rescue {
    task "systemd_journal" "why" {
      when  = task.stop.status != "skipped"
      lines = 50
    }

    task "systemd_unit" "start_again" {
      when    = task.stop.status != "skipped"
      state   = "started"
      timeout = var.health_timeout
    }
  }
}

output "freed" {
  value       = !var.offline ? task.defragment.freed : local.stops ? task.done.freed : 0
  description = "How much smaller the file is now, in bytes."
}

output "pause" {
  value       = !var.offline ? task.defragment.took : local.stops ? task.done.pause : "0s"
  description = "How long the member served no clients, such as 15.2s."
}

output "stall" {
  value       = task.defragment.took
  description = "The longest time that a write had to wait during the defragmentation, which is that of a write to the member itself. Null with offline: a stopped member keeps no write waiting."
}

output "others_stall" {
  value       = task.defragment.stall
  description = "The longest time that a write to another member had to wait meanwhile, such as 12ms. Null with offline."
}

output "leader_stall" {
  value = (
    coalesce(task.hand_over.changed, false) ? task.hand_over.stall :
    coalesce(task.step_down.changed, false) ? task.step_down.stall :
    null
  )
  description = "The longest time that a write had to wait while the leadership moved; null if it stayed."
}
