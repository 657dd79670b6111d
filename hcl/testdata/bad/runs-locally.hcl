playbook "runs-locally" { language = 1 }

phase "several" {
  on_all = cluster.members

  task "stat" "data" { path = cluster.data_dir }
  task "exec" "user" { argv = ["useradd", "etcd"] }

  task "exec" "users" {
    for_each = ["a", "b"]
    argv     = ["useradd", each.value]
  }
}

phase "long" {
  on_each = [
    host["demo-etcd-1"],
  ]

  task "stat" "file" { path = "/a.db" }
  task "etcd_snapshot_status" "status" { path = "/a.db" }
}

phase "here" {
  on = localhost

  task "stat" "own" { path = "/a" }
  task "exec" "as_the_phase_says" { argv = ["true"] }
}
