task "etcd_remains" "after" { lost = local.lost }

task "assert" "none_came_back" {
  condition     = length(task.after.answering) == 0
  error_message = "The restored cluster is healthy, but a member of the old cluster has come back on ${join(", ", task.after.answering)}. It cannot join, since the cluster has another ID, but clients connecting there read stale data. Stop it, mask it, and move its data directory away."
}

# These checks show only the current state: a resumed run repeats them.
rescue {
  task "systemd_journal" "why" {
    on_all = local.hosts
    lines  = 20
  }
}
