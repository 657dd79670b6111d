# A new host has its data and its settings now. On any other, the unit may be disabled on purpose.
locals { to_enable = [for name, s in task.settings : name if !s.at_boot && (!s.member || cluster.install.allowed)] }

task "systemd_unit" "enable_at_boot" {
  when  = contains(local.to_enable, target.name)
  state = "enabled"
}
