# A cluster that serves is brought back if the restored one does not form. See the task go_back.
variable "go_back" {
  default     = true
  description = "Return to the old cluster if it was serving and the restored cluster does not form. With false, a failed run leaves the hosts as they are, and can be resumed."
}

locals {
  may_go_back = task.before.quorum && var.go_back

  # If one of these tasks fails, the members do not run as they were configured, even if they serve.
  start_tasks = concat(["task.launch[", "task.up[", "task.reopen["], var.quarantine ? ["task.formed"] : [])
}

task "etcd_restore_point" "restore_point" {
  when       = task.before.quorum
  cluster_id = task.before.cluster_id
  wal_dir    = local.wal_dirs[target.name]
  lost       = local.lost
}
