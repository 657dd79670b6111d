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

  # A cluster that has a quorum and was written to is in use, and is not stopped.
  task "etcd_health" "in_use" { when = length(task.launch) > 0 }

  task "systemd_unit" "in_use_at_boot" {
    when  = coalesce(task.in_use.revision, 0) > 1
    state = "enabled"
  }

  task "systemd_unit" "stop_all" {
    when = (
      contains(keys(task.launch), target.name)
      && task.launch[target.name].status != "skipped"
      && !startswith(error.message, local.left_alone)
      && coalesce(task.in_use.revision, 0) <= 1
    )
    state          = "stopped"
    allow_downtime = true
  }

  # Data of a failed attempt would make the next one refuse to start. Each start has its own ID.
  task "move" "half_made" {
    when       = task.stop_all[target.name].status == "ok" && task.stop_all[target.name].invocation_id != ""
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.half-made-${run.id}-${substr(task.stop_all[target.name].invocation_id, 0, 8)}"
    missing_ok = true
  }
}
