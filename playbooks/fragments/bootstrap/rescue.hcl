locals {
  is_in_use       = coalesce(task.in_use.revision, 0) > 1 || anytrue([for r in task.data_before_stop : r.used == true])
  has_late_writes = anytrue([for r in task.data_after_stop : r.used == true])

  unused_on    = [for name, r in task.data_after_stop : name if r.keep == ""]
  why_kept     = [for name, r in task.data_after_stop : "${name}: ${coalesce(r.keep, "the host was not read")}" if r.keep != ""]
  aside_suffix = "half-made-${run.id}-${substr(sha256(task.failed_at.now), 0, 8)}"
}

rescue {
  task "systemd_journal" "why" {
    when  = contains(keys(task.launch), target.name)
    lines = 50
  }

  task "assert" "token_is_spent" {
    when          = var.method == "discovery" && task.registry.token != null && length(task.launch) > 0
    condition     = task.registry.token == null
    error_message = "Members may have registered under the token ${task.registry.token}, so it cannot be used again. ${local.next_token}"
  }

  # The members still listen, so this also finds a firewall that answers like a closed port.
  task "etcd_peer_ports" "blocked_ports" { when = length(task.launch) > 0 }

  task "assert" "ports_are_open" {
    when          = task.blocked_ports.status == "ok"
    condition     = task.blocked_ports.problem == ""
    error_message = task.blocked_ports.problem
  }

  # A cluster that clients have written to is not stopped. The WAL shows their writes even if no member answers.
  task "etcd_health" "in_use" { when = length(task.launch) > 0 }

  task "etcd_attempt" "data_before_stop" {
    when  = length(task.launch) > 0
    token = local.token
  }

  task "systemd_unit" "in_use_at_boot" {
    when  = local.is_in_use
    state = "enabled"
  }

  task "systemd_unit" "stop_all" {
    when = (
      contains(keys(task.launch), target.name)
      && task.launch[target.name].status != "skipped"
      && !startswith(error.message, local.left_alone)
      && !local.is_in_use
    )
    state          = "stopped"
    allow_downtime = true
  }

  # A client may have written just before the stop.
  task "etcd_attempt" "data_after_stop" {
    when  = length(task.launch) > 0 && !local.is_in_use
    token = local.token
  }

  task "assert" "no_late_writes" {
    when          = local.has_late_writes
    condition     = !local.has_late_writes
    error_message = "Clients wrote to the cluster just before it was stopped, so its data stays in place. `etcdplay resume` starts the members again."
  }

  task "clock" "failed_at" { when = length(task.launch) > 0 }

  # The data is moved only if all hosts show that it is unused. The next attempt then begins with empty hosts.
  task "move" "half_made" {
    when       = task.stop_all[target.name].status == "ok" && !local.is_in_use && !local.has_late_writes
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.${local.aside_suffix}"
    missing_ok = true

    precondition {
      condition     = length(local.unused_on) == local.size
      error_message = "The data stays in place, because it may have writes of clients (${join("; ", local.why_kept)}). Fix that, then run `etcdplay resume`."
    }
  }

  task "move" "half_made_wal" {
    when       = task.half_made[target.name].status == "ok" && task.data_after_stop[target.name].wal_dir != ""
    from       = task.data_after_stop[target.name].wal_dir
    to         = "${task.data_after_stop[target.name].wal_dir}.${local.aside_suffix}"
    missing_ok = true
  }
}
