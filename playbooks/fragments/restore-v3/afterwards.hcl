# What is left of the old cluster once the new one serves.
task "etcd_remains" "after" { lost = local.lost }

task "assert" "none_came_back" {
  condition     = length(task.after.answering) == 0
  error_message = "The restored cluster is healthy, but a member of the old cluster has come back on ${join(", ", task.after.answering)}. It cannot join, but clients connecting there read stale data. Stop it, mask it, and move its data directory away."
}

# The old cluster may have accepted writes between the first count and its stop.
task "etcd_data_dir" "data_set_aside" {
  on_all     = [for h in local.reachable : h if contains(keys(local.own_data), h.name)]
  path       = local.inside[target.name] ? "${cluster.data_dir}/member.before-${run.id}" : local.old_data
  wal_dir    = local.wal_dirs[target.name] == null ? null : "${local.wal_dirs[target.name]}.before-${run.id}"
  skip_pages = task.data[target.name].problem == ""
}

task "etcd_final_loss" "final_loss" {
  count    = task.loss.count
  copies   = [for d in task.data_set_aside : d.copy]
  revision = task.save.revision
}

# These checks show only the current state: a resumed run repeats them.
rescue {
  task "systemd_journal" "why" {
    on_all = local.hosts
    lines  = 20
  }
}
