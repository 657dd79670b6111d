# What the operator has to know besides the loss, and the questions that only some restores ask.
locals {
  space  = etcd::quota(local.found.size, local.restored[*].name, task.settings, cluster.settings).message
  doubts = local.from.is_fetched ? task.fetch.doubts : []

  other_backup = "This may not be the backup that you want: ${join("; ", local.doubts)}. `etcdplay backups` lists all, and --var snapshot=NAME chooses another."
  other_moment = "This may not be the moment that you want: ${join("; ", local.doubts)}. `etcdplay backups` shows what can be restored, and --var at=REVISION chooses exactly."

  # If most hosts are new or lost, only the snapshot shows what they had. It may be meant as a copy without TLS.
  snapshot_urls = coalesce(local.offered.members, [])
  had_tls = (
    2 * length(local.configured) <= length(cluster.members)
    && etcd::why_less_secure(local.hosts, local.snapshot_urls, local.with_http) != ""
  )
  plain = local.had_tls ? "The cluster of the snapshot had https where the inventory has http. The restored cluster will use http." : ""

  lost_hosts_warning = length(local.lost) == 0 ? "" : "${join(", ", local.lost)} must never come back with the old data.${task.loss.none ? "" : " Data that only these hosts had is lost; how much that is cannot be determined."}"
  warnings = compact([
    local.test_note, local.advice, local.space,
    "etcd will be stopped on ${join(", ", local.reachable[*].name)}.", local.plain, local.lost_hosts_warning,
  ])
}

task "confirm" "right_backup" {
  when    = length(local.doubts) > 0
  message = local.from.moment == null ? local.other_backup : local.other_moment
  typed   = local.from.moment == null ? "use backup ${task.fetch.name}" : "use revision ${task.fetch.revision}"
}

task "confirm" "salvaged" {
  when    = var.salvage != null && task.loss.salvage_question != ""
  message = task.loss.salvage_question
  typed   = task.loss.salvage_answer
}

task "confirm" "authentication" {
  when    = task.access.typed != ""
  message = task.access.question
  typed   = task.access.typed
}

include "recovery/questions" {}
