# Whether the old cluster may be replaced, and whether its hosts can run the new one.
locals {
  relative_logs = [for name, s in task.settings : name if s.wal_dir != "" && !startswith(s.wal_dir, "/")]
  cluster_problems = (
    length(task.before.problems) > 0 ? "Its problems: ${join("; ", task.before.problems)}" :
    length(task.before.healthy) >= length(cluster.members) ? "It has no problems" :
    "But it has only ${length(task.before.healthy)} of the inventory's ${length(cluster.members)} members. A member that starts on an empty disk can bootstrap such a cluster"
  )

  # Hosts with settings of a member, which new hosts get too. If all hosts are new, the inventory has all settings.
  configured = [for name, s in task.settings : name if s.member]

  # The version that the snapshot must be compatible with: the one that the hosts will start, whatever runs now.
  server = task.installed.lowest == "" ? null : task.installed.lowest
}

include "recovery/hosts-answer" {}

task "assert" "quorum_is_lost" {
  locked        = true
  condition     = !task.before.quorum || var.even_if_healthy
  error_message = "The cluster has a quorum (Q12): it is served by ${join(", ", task.before.serving)}. ${local.cluster_problems}. To restore the snapshot anyway, use --var even_if_healthy=true."
}

include "data-parent" {}

task "assert" "hosts_of_members" {
  condition = (
    length(local.hosts) > 0
    && alltrue([for h in local.hosts : contains(local.reachable[*].name, h.name)])
    && length(distinct(local.hosts[*].name)) == length(local.hosts)
  )
  error_message = "hosts must list hosts of the inventory's members that are not lost, each once. It lists: ${join(", ", local.hosts[*].name)}."
}

task "etcd_settings" "settings" { moves_log = true }
include "recovery/settings-fit" {}

task "assert" "can_run_etcd" {
  condition = length(local.configured) > 0 || alltrue([
    for h in local.hosts : task.settings[h.name].program != "" || contains(local.lacking_etcd, h.name)
  ])
  error_message = "These hosts have no unit ${cluster.unit} that runs etcd: ${join(", ", [for h in local.hosts : h.name if task.settings[h.name].program == ""])}. Install etcd there, or correct the unit in the inventory. Then run this again: new hosts get all other settings from the inventory."
}

task "assert" "log_in_data_dir" {
  condition     = alltrue([for name, s in task.settings : s.wal_dir == "" || startswith(s.wal_dir, "/")])
  error_message = "The WAL of etcd is in a relative path (--wal-dir) on ${join(", ", local.relative_logs)}, so it cannot be found. Set an absolute path first."
}

task "stat" "data_root" {
  path   = cluster.data_dir
  follow = true
}

task "etcd_data_dir" "data" {}
include "recovery/old-data" {}

task "assert" "can_be_renamed" {
  condition     = alltrue([for name, d in task.data : d.immovable == ""])
  error_message = "The old data cannot be moved aside: ${join("; ", [for name, d in task.data : "on ${name}, ${d.immovable}" if d.immovable != ""])}."
}

include "recovery/certificates" {}

# If all members are down, only the binaries on the hosts show which version will run.
task "etcd_installed" "installed" {
  hosts   = local.hosts[*].name
  running = task.before.version
}
