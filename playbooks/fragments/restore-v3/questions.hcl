# What is lost, and what else the operator has to know. local.left is the part that needs no snapshot.
locals {
  left     = etcd::loss(task.data, task.before, cluster.members[*].name, null)
  restores = merge(local.offered, { revision = local.revision })
  loss     = etcd::loss(local.counted_data, task.before, cluster.members[*].name, local.restores)
  sure = (
    local.salvages_all ? local.salvage_answer :
    task.before.quorum || local.counted_highest == 0 ? local.left.answer :
    local.loss.answer
  )
  old_id   = task.before.cluster_id != "" ? task.before.cluster_id : local.left.cluster_id
  own_data = { for name, d in task.data : name => d if !contains(task.before.other, name) }
  space    = etcd::quota(local.size, local.restored[*].name, task.settings, cluster.settings).message
  doubts   = local.backup ? task.fetch.doubts : []

  other_backup = "This may not be the backup that you want: ${join("; ", local.doubts)}. `etcdplay backups` lists all, and --var snapshot=NAME chooses another."
  other_moment = "This may not be the moment that you want: ${join("; ", local.doubts)}. `etcdplay backups` shows what can be restored, and --var at=REVISION chooses exactly."

  # A member answers a request with a simple token only when it has applied the index at the token's end, and the
  # restored cluster starts with a new WAL.
  simple_tokens = local.auth && !alltrue([for h in local.hosts : task.settings[h.name].jwt])
  clients       = !local.simple_tokens ? "" : "Restart all clients that authenticate with a password once the cluster is restored: it does not answer requests with their old tokens."

  # The restored cluster has the users and passwords of the snapshot, which may be from before enable-auth.
  login_problem = coalesce(local.offered.login_problem, "")
  login         = local.login_problem == "" ? "" : " The restored cluster will refuse the inventory's credentials: ${local.login_problem}. The run then stops after the start of etcd, until the inventory has credentials from the time of the snapshot and the run is resumed."
  had_auth      = coalesce(local.offered.login_unused, false) || anytrue([for d in local.own_data : d.auth_enabled])
  open          = local.auth || !local.had_auth ? "" : "Authentication is off in the snapshot, so each client can read and write without credentials. After the restore, `etcdplay run enable-auth` turns it on; applications need their users again."

  # If most hosts are new or lost, only the snapshot shows what they had. It may be meant as a copy without TLS.
  snapshot_urls = coalesce(local.offered.members, [])
  had_tls = (
    2 * length(local.configured) <= length(cluster.members)
    && etcd::why_less_secure(local.hosts, local.snapshot_urls, local.with_http) != ""
  )
  plain = local.had_tls ? "The cluster of the snapshot had https where the inventory has http. The restored cluster will use http." : ""

  loss_warning = (
    local.salvages_all ? local.salvage_warning :
    task.other_sources.diverged ? local.diverged_warning :
    local.loss.message
  )

  lost_hosts_warning = length(local.lost) == 0 ? "" : "${join(", ", local.lost)} must never come back with the old data. Data that only these hosts had is lost; how much that is cannot be determined."
  warnings = compact([
    local.discarding, local.uncounted_warning,
    local.test_note, local.advice, local.space, local.clients, local.open, trimspace(local.login),
    "etcd will be stopped on ${join(", ", local.reachable[*].name)}.", local.plain, local.lost_hosts_warning,
  ])
}

task "confirm" "right_backup" {
  when    = length(local.doubts) > 0
  message = local.wanted_moment == null ? local.other_backup : local.other_moment
  typed   = local.wanted_moment == null ? "use backup ${task.fetch.name}" : "use revision ${task.fetch.revision}"
}

task "confirm" "salvaged" {
  when    = local.salvages && !local.salvages_all
  message = local.salvage_warning
  typed   = local.salvage_answer
}

include "recovery/questions" {}
