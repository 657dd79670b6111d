playbook "leave-member" {
  language    = 1
  version     = "1.0.0"
  description = "Take one member out of a cluster that does not need it. remove-member and move-cluster call this playbook for each member."
}

variable "id" {
  type        = string
  description = "The ID of the member, hex."
}

variable "host" {
  type        = host
  default     = null
  description = "The host of the member. Default: none is contacted, since the machine is lost or not in the inventory."
}

variable "wal_dir" {
  default     = ""
  description = "The directory of the member's WAL, if it is outside the data directory. It is kept, too."
}

include "endpoints" {}
include "health-timeout" {}

variable "keep_tolerance" {
  type        = number
  default     = null
  description = "Remove a serving member only if the cluster still tolerates this many failures afterwards. The member is not stopped before its removal."
}

locals {
  endpoints = coalesce(var.endpoints, cluster.endpoints)
  id        = etcd::member_id(var.id)
  above     = dirname(cluster.data_dir)
  known     = var.host != null
  serves    = anytrue([for m in task.before_health.members : m.serves if m.id == local.id])
  rest      = etcd::without(task.before_health.members, [local.id])

  # The member on the host, if its ID is not var.id.
  mistaken = !local.known ? [] : [
    for m in task.before_health.members : "${var.host.name} has the ID ${m.id}"
    if m.host == var.host.name && m.id != local.id
  ]

  # Whether the member was stopped, and is still in the member list.
  needed = coalesce(task.stop.changed, false) && task.remove.id == null && local.listed
  listed = contains(task.left.status == "ok" ? task.left.members[*].id : [local.id], local.id)
}

phase "survey" {
  description = "Wait until the cluster has a leader."

  # After the removal of another member, the cluster may still be electing a leader.
  task "etcd_health" "before_health" {
    endpoints = local.endpoints
    timeout   = var.health_timeout

    retry { until = self.quorum && self.leader_id != "" }
  }

  task "assert" "is_its_host" {
    locked        = true
    condition     = length(local.mistaken) == 0
    error_message = "The member on ${join("", local.mistaken)}, not ${local.id}. Nothing was changed."
  }

  task "assert" "keeps_tolerance" {
    when          = var.keep_tolerance != null
    locked        = true
    condition     = !local.serves || local.rest.spare >= var.keep_tolerance
    error_message = "Member ${local.id} was not removed, because the cluster needs it while others are down: ${join("; ", task.before_health.problems)}. Start those members again, then resume the run. If one is permanently lost, abort the run and use `etcdplay repair`. Then run the playbook again."
  }

  task "stat" "above_data" {
    when   = local.known
    on     = var.host
    path   = local.above
    follow = true
  }
}

phase "leave" {
  description = "Move the leadership away if necessary, stop the member, and remove it."
  on          = var.host

  # Clients then do not have to wait for an election. Does nothing if another member is the leader.
  task "etcd_move_leader" "hand_over" {
    endpoints = local.endpoints
    from      = local.id
  }

  include "join/own-parent" {}

  # Before the removal, so that no client is served by a member that has left. Otherwise etcd exits by itself when
  # it is removed.
  task "systemd_unit" "stop" {
    when  = var.keep_tolerance != null ? false : local.known && local.serves && local.rest.stop_first
    state = "masked"
  }

  task "etcd_member_remove" "remove" {
    endpoints       = local.endpoints
    id              = local.id
    even_if_healthy = true
  }

  # A member that was not removed still counts towards the quorum, so it has to serve again.
  rescue {
    # Somebody else may have removed it since.
    task "etcd_members" "left" {
      when      = coalesce(task.stop.changed, false)
      endpoints = local.endpoints
    }

    task "systemd_unit" "unmask_again" {
      when  = local.known && local.needed
      state = "unmasked"
    }

    task "systemd_unit" "start_again" {
      when    = local.known && local.needed
      state   = "started"
      timeout = var.health_timeout
    }
  }
}

phase "keep" {
  description = "Keep the data, and keep etcd from starting again."
  when        = local.known
  on          = var.host

  # Masked, so that a reboot does not start it again.
  task "systemd_unit" "mask" { state = "masked" }

  # The data is kept, never deleted.
  task "move" "data" {
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.removed-${run.id}"
    missing_ok = true
  }

  # A WAL inside the data directory has been moved with it.
  task "move" "log" {
    when       = var.wal_dir != ""
    from       = var.wal_dir
    to         = "${var.wal_dir}.removed-${run.id}"
    missing_ok = true
  }
}

output "data" {
  value       = coalesce(task.data.moved, false) ? task.data.to : null
  description = "Where the data directory was moved to; null if there was none, or the host was not contacted."
}
