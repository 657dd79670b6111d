# Each host answers, or is lost. Uses task.before, of type etcd_remains.
task "assert" "all_answer" {
  locked        = true
  condition     = length(task.before.unreachable) == 0
  error_message = "Unreachable: ${join(", ", task.before.unreachable)}. A member that comes back later would continue the old cluster, so every host must be reachable, to stop and mask it, or be listed as lost. If these hosts are permanently lost: --var lost=${join(",", concat(local.lost, task.before.unreachable))}."
}

task "assert" "lost_are_silent" {
  locked        = true
  condition     = length(task.before.answering) == 0
  error_message = "A member still answers on hosts listed as lost: ${join(", ", task.before.answering)}. Remove them from the list, so that they are stopped with the others."
}
