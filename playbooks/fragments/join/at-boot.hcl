# etcd_configure enables the unit only on a host that the inventory does not list. A listed host needs that too if
# it was reinstalled. Otherwise its unit may be disabled on purpose.
task "systemd_unit" "enable_at_boot" {
  when = !contains(cluster.members[*].name, local.target.name) ? false : (
    !task.settings.at_boot && (!task.settings.member || cluster.install.allowed)
  )
  state = "enabled"
}
