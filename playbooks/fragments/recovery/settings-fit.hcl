# Data that is moved without its WAL is lost, and a member with another data directory would not start with the
# recovered data. Uses task.settings.
locals {
  settings_problems = flatten([
    for name, s in task.settings : [for p in s.problems : "on ${name}, ${p}"] if !contains(local.lacking_etcd, name)
  ])
}

task "assert" "settings_fit" {
  locked        = true
  condition     = length(local.settings_problems) == 0
  error_message = "The settings of etcd do not match the inventory: ${join("; ", local.settings_problems)}. Correct them, or the inventory, first."
}
