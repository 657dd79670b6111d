playbook "backup" {
  language    = 1
  description = "The shipped playbook backup, without an etcd."
}

task "etcd_backup_begin" "begin" {}

task "sample" "save" {
  path = task.begin.snapshot
}

task "etcd_backup_store" "store" {
  place    = "nas"
  snapshot = task.begin.snapshot
}

task "etcd_backup_prune" "prune" {
  place  = "nas"
  stored = run.id
}

task "etcd_backup_done" "done" {}
