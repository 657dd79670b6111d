# Checks that the old cluster has stopped, and has accepted no writes that were neither counted nor confirmed by a resume.
locals { loss_at_stop = etcd::loss_after_stop(local.data_loss, task.last_data, []) }

task "etcd_remains" "still" { lost = local.lost }

task "assert" "nothing_runs" {
  locked        = true
  condition     = length(concat(task.still.running, task.still.answering, task.still.unreachable)) == 0
  error_message = "Some members of the old cluster are not stopped (Q12): ${join(", ", concat(task.still.running, task.still.answering, task.still.unreachable))}. No data was changed, and members that were running are started again."
}

# The old cluster may have accepted writes since its data was read.
task "etcd_data_dir" "last_data" {
  wal_dir    = local.wal_dirs[target.name]
  skip_pages = task.data[target.name].problem == ""
}

task "assert" "no_more_is_lost" {
  condition     = task.before.quorum || local.data_loss.highest == 0 || !local.loss_at_stop.grew
  error_message = "The old cluster has accepted writes since the loss was counted: now ${local.loss_at_stop.revisions} revisions would be lost, not ${local.data_loss.count.revisions}. No data was changed. To keep these writes, close this run with `etcdplay abort ${run.id}`. To give them up, run `etcdplay resume ${run.id}`, which asks for a new confirmation."
}
