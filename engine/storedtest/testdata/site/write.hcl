playbook "write" { language = 1 }

task "exec" "write" {
  on   = localhost
  argv = ["true", cluster.name]
}
