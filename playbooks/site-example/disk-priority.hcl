# Give etcd the highest disk priority of its class, as etcd's tuning guide advises.
playbook "disk-priority" { language = 1 }

task "systemd_dropin" "priority" {
  on_each = cluster.members
  name    = "50-disk-priority.conf"
  content = <<-EOT
    [Service]
    IOSchedulingClass=best-effort
    IOSchedulingPriority=0
  EOT
}

# The hosts say who needs a restart, so a member is not forgotten if an earlier run was aborted.
task "playbook" "restart" {
  source = "rolling-restart"
  with   = { only_outdated = true }
}
