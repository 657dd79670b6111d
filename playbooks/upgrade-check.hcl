playbook "upgrade-check" {
  language    = 1
  version     = "1.0.0"
  description = "Find the upgrade path to another version of etcd, and everything on the hosts that would block the upgrade. Changes nothing. upgrade starts with this playbook."
}

include "upgrade/way" {}

locals {
  versions = task.before_health.members[*].version
  way      = etcd::upgrade_path(local.versions, var.to, var.via)
  upgrade  = length(local.path) > 0

  # If all members run the wanted version, a host may still have another one for its next start.
  strays = [for name, s in task.installed : name if s.version != "" && s.version != local.versions[0]]
  path   = length(local.way) == 0 && length(local.strays) > 0 ? [local.versions[0]] : local.way

  traps = flatten([for name, r in task.check : [for p in r.problems : "${name}: ${p}"]])

  # A member replays its WAL from the last raft snapshot. At its first start, 3.5 treats members that were added there as
  # removed, and 3.6 then shuts them down. At their first start, 3.6 refuses some old requests in the WAL, and 3.7 before
  # 3.7.4 all that 3.5 and older write, including those of their last start.
  old  = anytrue([for v in local.versions : version_matches(v, "< 3.6.0-0")])
  logs = [for name, r in task.check : name if r.clear_log]
  clear = {
    "3.5" = anytrue([for v in local.versions : version_matches(v, "< 3.5.0-0")]) ? local.hosts[*].name : []
    "3.6" = local.old ? local.logs : []
    "3.7" = local.old ? local.hosts[*].name : local.logs
  }
}

phase "survey" {
  description = "Find the upgrade path, and everything on the hosts that would block the upgrade."
  on_all      = local.upgrade ? local.hosts : []

  task "etcd_members" "before" {}
  include "upgrade/same-data" {}
  include "upgrade/all-members" {}
  task "etcd_settings" "installed" { on_all = local.hosts }

  task "etcd_upgrade_check" "check" {
    path    = local.path
    member  = local.members[target.name].id
    members = task.before.members
  }

  task "assert" "no_traps" {
    locked        = true
    condition     = length(local.traps) == 0
    error_message = "Nothing was changed, because the upgrade would fail: ${join("; ", local.traps)}"
  }

  include "restart/certificates" {}
}

output "path" {
  value       = local.path
  description = "The versions to go through, in order; empty if all members run the wanted one, and would start it again."
}

output "clear_log" {
  value       = { for v in local.path : v => flatten([for release, names in local.clear : names if release == version_minor(v)]) }
  description = "For each of these versions, the hosts whose members must first take a raft snapshot, so that old WAL entries are not replayed."
}
