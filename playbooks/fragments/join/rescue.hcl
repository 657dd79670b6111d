# Takes the member of task.add out again if it does not come up on the host of the phase: as a voter, it would count
# towards the quorum.
rescue {
  task "systemd_journal" "why" { lines = 50 }

  task "systemd_unit" "stop_new" { state = "stopped" }

  task "etcd_member_remove" "undo_add" {
    when            = task.add.id != null
    endpoints       = local.endpoints
    id              = task.add.id
    even_if_healthy = true # it may have been promoted before the failure
  }

  # The next attempt needs an empty directory, and adds a member with another ID. A member that stays needs its data.
  task "move" "failed_data" {
    when       = task.undo_add.status == "ok"
    from       = cluster.data_dir
    to         = "${cluster.data_dir}.failed-${task.add.id}"
    missing_ok = true
  }

  task "move" "failed_log" {
    when       = task.undo_add.status == "ok" && task.settings.wal_dir != ""
    from       = task.settings.wal_dir
    to         = "${task.settings.wal_dir}.failed-${task.add.id}"
    missing_ok = true
  }
}
