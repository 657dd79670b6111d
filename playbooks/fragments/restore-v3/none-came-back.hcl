task "etcd_remains" "after" { lost = local.lost }

task "assert" "none_came_back" {
  condition     = length(task.after.answering) == 0
  error_message = "The restored cluster is healthy, but a member of the old cluster has come back on ${join(", ", task.after.answering)}. It cannot join, since the cluster has another ID, but clients connecting there read stale data. Stop it, mask it, and move its data directory away."
}

# Hosts that were not swapped kept their old data the longest, so they may have had a quorum during an interruption.
task "etcd_data_dir" "data_set_aside" {
  on_all     = local.reachable
  when       = !contains(local.restored[*].name, target.name)
  path       = local.inside[target.name] ? "${cluster.data_dir}/member.before-${run.id}" : local.old_data
  wal_dir    = local.wal_dirs[target.name] == null ? null : "${local.wal_dirs[target.name]}.before-${run.id}"
  skip_pages = true
}

# These checks show only the current state: a resumed run repeats them.
rescue {
  task "systemd_journal" "why" {
    on_all = local.hosts
    lines  = 20
  }
}
