# Returns to the cluster that a restore has replaced.
#   1. Check that all hosts answer, and that no client has written to the restored cluster.
#   2. Stop and mask every new member, and check again.
#   3. If clients may have used the restored cluster, rebuild the old data with a higher revision.
#   4. Put back the old data and settings on every host.
#   5. Start the old members.
playbook "undo-restore" {
  language    = 1
  version     = "1.0.0"
  description = "Return to the serving cluster that restore-v3 has replaced. restore-v3 calls this playbook if the restored cluster does not form."
}

headline {
  text     = local.goes_back ? "return to the cluster that run ${var.run} has replaced${local.raising}${local.access_changes}" : "make no changes: the old data is still in place"
  way_back = "the restored data is set aside, not deleted"
}

variable "run" {
  type        = string
  description = "The ID of the run that did the restore, as `etcdplay runs` lists it. Its beginning or its last four characters are enough."
}

variable "lost" {
  type        = list(host)
  default     = []
  description = "Hosts of members that are permanently lost. All other hosts must answer."
}

variable "keep_revision" {
  default     = false
  description = "Put the old data back as it is, even if clients have used the restored cluster. The revision then goes back, and all clients need a restart."
}

variable "health_timeout" {
  default     = "5m"
  description = "How long the old members may take to serve again. The default counts only the time without progress; a value that you set limits the total."
}

variable "unless_serving" {
  type        = list(string)
  default     = []
  description = "For the restore that calls this playbook: keep the restored cluster if it serves at all these client URLs."
}

variable "endpoints" {
  type        = list(string)
  default     = []
  description = "For the restore that calls this playbook: further client URLs of the restored cluster, as during a quarantine."
}

locals {
  lost  = var.lost[*].name
  hosts = [for h in cluster.members : h if !contains(local.lost, h.name)]

  # A restore that goes back by itself asks nothing, so it never gives up writes.
  is_automatic = var.run == run.id
  stays        = local.is_automatic && (task.found.formed || task.found.locked_out)
  goes_back    = task.found.replaced && !local.stays
  loses_writes = !local.is_automatic && length(task.found.writes) > 0

  raising        = task.found.rebuilt_from == "" ? "" : "; its revision is raised, and its leases get new IDs"
  access_changes = join("", [for text in task.found.changes : "; ${text}"])

  # The files with which the old data is rebuilt. They are named after each host's data directory.
  database_suffix = ".rebuild-${run.id}.db"
  raft_suffix     = ".rebuild-${run.id}.raft"
  database        = "${cluster.data_dir}${local.database_suffix}"
  raft            = "${cluster.data_dir}${local.raft_suffix}"

  refusal       = concat(task.found.problems, local.loses_writes ? [] : task.found.writes)
  final_refusal = concat(task.final.problems, local.loses_writes ? [] : task.final.writes)
  command = (
    length(local.lost) == 0
    ? "`etcdplay run undo-restore --var run=${var.run}`"
    : "`etcdplay run undo-restore --var run=${var.run} --var lost=${join(",", local.lost)}`"
  )
  ways_on = (
    local.is_automatic
    ? "To continue with the restored cluster, fix the cause and run `etcdplay resume ${run.id}`, or `etcdplay repair` if the run is closed. To return to the old cluster, run ${local.command}, which needs all hosts, and asks before it gives up any write."
    : "Start a new run once that is resolved. List a host that is permanently lost in the variable lost."
  )
  next_step = task.found.instead == "" ? local.ways_on : task.found.instead
}

phase "check" {
  description = "Find out whether the old cluster can be brought back. Nothing is changed."

  task "etcd_restore_check" "found" {
    run           = var.run
    lost          = local.lost
    client_urls   = var.unless_serving
    endpoints     = var.endpoints
    keep_revision = var.keep_revision
  }

  # This comes before the stop, so that a restored cluster which clients already use keeps serving.
  task "assert" "may_go_back" {
    when          = local.goes_back || !local.is_automatic
    condition     = length(local.refusal) == 0
    error_message = "The old cluster was not brought back: ${join("; ", local.refusal)}. ${local.next_step}"
  }

  task "confirm" "authentication" {
    when    = local.goes_back && task.found.typed != ""
    message = task.found.question
    typed   = task.found.typed
  }

  task "confirm" "lose_writes" {
    when    = local.goes_back && local.loses_writes
    message = "The old cluster has nothing that was written since the restore. Those writes remain only in the data that is set aside."
    typed   = "lose the writes since the restore"
    covers = {
      wals    = [{ cluster_id = task.found.cluster_id, term = task.found.term, index = task.found.index }]
      counted = []
    }
  }
}

phase "stop" {
  description = "Stop and mask every member, check its data again, and rebuild the old data if clients need that."
  when        = local.goes_back
  on_all      = local.hosts

  # Somebody may start the old members while this phase is interrupted.
  task "etcd_old_cluster_check" "old_cluster" {
    run  = var.run
    lost = local.lost
  }

  task "systemd_unit" "halt_new" {
    state          = "masked"
    allow_downtime = true

    precondition {
      condition     = length(task.old_cluster.problems) == 0
      error_message = "The rollback was not continued: ${join("; ", task.old_cluster.problems)}. ${task.old_cluster.instead}"
    }
  }

  task "etcd_restore_check" "final" {
    run           = var.run
    lost          = local.lost
    endpoints     = var.endpoints
    keep_revision = var.keep_revision
  }

  task "assert" "still_may_go_back" {
    condition     = length(local.final_refusal) == 0
    error_message = "The old cluster was not brought back: ${join("; ", local.final_refusal)}. ${task.final.instead == "" ? local.ways_on : task.final.instead}"
  }

  # Clients must not see a revision twice. All members get the most recent old data, edited once.
  task "etcd_old_data_export" "export" {
    when       = target.name == task.final.rebuilt_from
    run        = var.run
    lost       = local.lost
    raise_to   = task.final.raise_to
    users_from = task.final.users_from
    set_login  = task.final.set_login
    database   = local.database
    raft       = local.raft
  }

  task "upload" "send_database" {
    when      = contains(task.final.rebuilt, target.name) && target.name != task.final.rebuilt_from
    from      = "${cluster.on[task.final.rebuilt_from].data_dir}${local.database_suffix}"
    from_host = task.final.rebuilt_from
    path      = local.database
    sha256    = task.export[task.final.rebuilt_from].sha256
  }

  task "upload" "send_raft" {
    when      = contains(task.final.rebuilt, target.name) && target.name != task.final.rebuilt_from
    from      = "${cluster.on[task.final.rebuilt_from].data_dir}${local.raft_suffix}"
    from_host = task.final.rebuilt_from
    path      = local.raft
  }

  task "etcd_old_data_import" "import" {
    when     = contains(task.final.rebuilt, target.name)
    run      = var.run
    lost     = local.lost
    raise_to = task.final.raise_to
    database = local.database
    raft     = local.raft
  }

  # The restored data was not changed, so the members are left as they were found.
  rescue {
    task "systemd_unit" "release_new" {
      when       = contains(task.found.unmasked, target.name)
      keep_going = true
      state      = "unmasked"
    }

    task "systemd_unit" "restart_new" {
      when       = contains(task.found.running, target.name)
      keep_going = true
      state      = "started"
      wait       = false
    }
  }

  always {
    task "remove" "sent_database" {
      when = anytrue([for e in task.export : e.status != "skipped"])
      path = local.database
    }

    task "remove" "sent_raft" {
      when = anytrue([for e in task.export : e.status != "skipped"])
      path = local.raft
    }
  }
}

phase "put_back" {
  description = "Put back the old data and settings on every host, and keep the new ones."
  when        = local.goes_back

  task "etcd_restore_undo" "undo" {
    on_each         = local.hosts
    run             = var.run
    lost            = local.lost
    even_if_written = local.loses_writes
  }
}

phase "start_old" {
  description = "Start the members that ran before the restore."
  when        = local.goes_back
  on_all      = local.hosts

  task "systemd_unit" "release_old" {
    when  = contains(task.found.old_running, target.name)
    state = "unmasked"
  }

  task "systemd_unit" "launch_old" {
    when       = contains(task.found.old_running, target.name)
    keep_going = true
    state      = "started"
    wait       = false
  }

  task "etcd_health" "serves" {
    wait_for   = "serving"
    require    = "quorum"
    members    = task.found.old_serving
    cluster_id = task.found.old_cluster_id
    timeout    = var.health_timeout

    postcondition {
      condition     = self.revision >= task.found.old_revision
      error_message = "The cluster serves at revision ${self.revision}, but the old cluster had reached ${task.found.old_revision}. So etcd does not use its old data. Keep clients away, and run `etcdplay check`."
    }
  }

  # Members that were down before the restore come last, so that they cannot delay the others.
  task "systemd_unit" "release_down" {
    when  = contains(task.found.old_unmasked, target.name) && !contains(task.found.old_running, target.name)
    state = "unmasked"
  }
}

output "cluster_id" {
  value       = task.found.old_cluster_id
  description = "The ID of the old cluster, hex."
}

output "token" {
  value       = task.found.token
  description = "The token of the old cluster; empty if the restore point does not record it."
}

output "inventory_members" { value = local.goes_back ? cluster.members[*].name : null }

output "new_data" {
  value       = distinct([for u in task.undo : u.kept_data if u.kept_data != null])
  description = "The directories that have the data of the restored cluster."
}
