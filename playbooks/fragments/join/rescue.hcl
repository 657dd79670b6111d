# Takes the member of task.add out again if it does not come up on local.target: as a voter, it would count
# towards the quorum.
rescue {
  task "systemd_journal" "why" {
    on    = local.target
    lines = 50
  }

  task "systemd_unit" "stop_new" {
    on    = local.target
    state = "stopped"
  }

  task "etcd_member_remove" "undo_add" {
    when      = task.add.id != null
    endpoints = local.endpoints
    id        = task.add.id

    # It may have been promoted before the failure.
    even_if_healthy = true
  }

  # The next attempt needs an empty directory, and adds a member with another ID. One that stays needs its data.
  task "move" "failed_data" {
    when       = task.undo_add.status == "ok"
    on         = local.target
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.failed-${task.add.id}"
    missing_ok = true
  }

  task "move" "failed_log" {
    when       = task.undo_add.status == "ok" && task.settings.wal_dir != ""
    on         = local.target
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.failed-${task.add.id}"
    missing_ok = true
  }
}
