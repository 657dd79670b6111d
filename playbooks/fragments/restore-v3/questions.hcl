# What the operator has to know besides the loss, and the questions that only some restores ask.
locals {
  space  = etcd::quota(local.found.size, local.restored[*].name, task.settings, cluster.settings).message
  doubts = local.from.is_fetched ? task.fetch.doubts : []

  other_backup = "This may not be the backup that you want: ${join("; ", local.doubts)}. `etcdplay backups` lists all, and --var snapshot=NAME chooses another."
  other_moment = "This may not be the moment that you want: ${join("; ", local.doubts)}. `etcdplay backups` shows what can be restored, and --var at=REVISION chooses exactly."

  # A member answers a request with a simple token only when it has applied the index at the token's end, and the
  # restored cluster starts with a new WAL.
  simple_tokens = local.found.auth_enabled && !alltrue([for h in local.hosts : task.settings[h.name].jwt])
  clients       = !local.simple_tokens ? "" : "Restart all clients that authenticate with a password once the cluster is restored: it does not answer requests with their old tokens."

  # The restored cluster has the users and passwords of the snapshot, which may be from before enable-auth.
  login_problem = coalesce(local.offered.login_problem, "")
  login         = local.login_problem == "" ? "" : " The restored cluster will refuse the inventory's credentials: ${local.login_problem}. The run then stops after the start of etcd, until the inventory has credentials from the time of the snapshot and the run is resumed."
  had_auth      = coalesce(local.offered.login_unused, false) || anytrue([for d in local.own_data : d.auth_enabled])
  open          = local.found.auth_enabled || !local.had_auth ? "" : "Authentication is off in the snapshot, so each client can read and write without credentials. After the restore, `etcdplay run enable-auth` turns it on; applications need their users again."

  # If most hosts are new or lost, only the snapshot shows what they had. It may be meant as a copy without TLS.
  snapshot_urls = coalesce(local.offered.members, [])
  had_tls = (
    2 * length(local.configured) <= length(cluster.members)
    && etcd::why_less_secure(local.hosts, local.snapshot_urls, local.with_http) != ""
  )
  plain = local.had_tls ? "The cluster of the snapshot had https where the inventory has http. The restored cluster will use http." : ""

  lost_hosts_warning = length(local.lost) == 0 ? "" : "${join(", ", local.lost)} must never come back with the old data. Data that only these hosts had is lost; how much that is cannot be determined."
  warnings = compact([
    local.data_loss.discarding, local.data_loss.uncounted_warning,
    local.test_note, local.advice, local.space, local.clients, local.open, trimspace(local.login),
    "etcd will be stopped on ${join(", ", local.reachable[*].name)}.", local.plain, local.lost_hosts_warning,
  ])
}

task "confirm" "right_backup" {
  when    = length(local.doubts) > 0
  message = local.from.moment == null ? local.other_backup : local.other_moment
  typed   = local.from.moment == null ? "use backup ${task.fetch.name}" : "use revision ${task.fetch.revision}"
}

task "confirm" "salvaged" {
  when    = var.salvage == null ? false : !local.data_loss.salvages_all
  message = local.data_loss.salvage.warning
  typed   = local.data_loss.salvage.answer
}

include "recovery/questions" {}
