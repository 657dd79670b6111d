playbook "fail" { language = 1 }

phase "work" {
  on = host["demo-etcd-1"]

  task "file" "note" {
    path    = "/etc/note"
    content = "begun\n"
  }

  task "exec" "check" { argv = ["false"] }

  always {
    task "exec" "tidy" { argv = ["true"] }
  }
}
