playbook "my-replace" { language = 1 }

variable "failed" { type = host }

variable "new" { type = host }

task "etcd_members" "before" {}

task "etcd_member_remove" "old" {
  id = etcd::member_for(task.before.members, var.failed).id
}

task "systemd_unit" "stop" {
  on    = var.new
  state = "stopped"
}

task "move" "old_data" {
  when       = var.new.name == var.failed.name
  on         = var.new
  from       = cluster.data_dir
  to         = "${cluster.data_dir}.replaced-${run.id}"
  missing_ok = true
}

task "directory" "data_dir" {
  on    = var.new
  path  = cluster.data_dir
  owner = cluster.user
}

task "etcd_member_add" "add" {
  name      = var.new.member.name
  peer_urls = var.new.member.peer_urls
}

task "etcd_configure" "configure" {
  on                    = var.new
  member                = var.new.member
  initial_cluster       = task.add.initial_cluster
  initial_cluster_state = task.add.initial_cluster_state
  like                  = cluster.members[*].name
}

task "systemd_unit" "start" {
  on    = var.new
  state = "started"
}

task "etcd_member_promote" "promote" { id = task.add.id }

task "etcd_health" "after" {
  wait_for = "healthy"
  hash     = true
}
