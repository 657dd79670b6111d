# Whether another source has writes that the snapshot lacks. The headline says so.
locals {
  surviving = max(task.before.revision, [for d in local.own_data : d.revision if d.whole && d.lacks_revisions != true]...)
  compared  = etcd::loss(local.counted_data, task.before, cluster.members[*].name, local.saves ? null : local.offered)
  remarks   = join("", [for text in task.other_sources.remarks : "; ${text}"])

  # Revisions from before and after a data loss cannot be subtracted.
  crosses_loss = task.other_sources.crosses_loss
  discarding   = !local.crosses_loss ? "" : "So is everything that the cluster has written since its data loss, whatever its revision."

  # The writes that may be lost besides the counted revisions.
  hosts_without_wal    = [for name in local.left.no_log : name if name != local.salvaged_host]
  lacks_quorum_of_wals = !task.before.quorum && 2 * length(local.hosts_without_wal) > length(cluster.members)
  uncounted = compact(concat(task.other_sources.uncounted, [
    local.lacks_quorum_of_wals ? "writes that only ${join(", ", local.hosts_without_wal)} had, where no WAL can be read" : "",
    local.crosses_loss ? "writes since the cluster's data loss" : "",
  ]))
  uncounted_warning = length(task.other_sources.uncounted) == 0 ? "" : "Not counted: ${join("; ", task.other_sources.uncounted)}."
  diverged_warning  = "The members' data has diverged: all writes that the snapshot lacks will be lost, whatever their revision."
}

task "etcd_sources" "other_sources" {
  cluster_id = local.old_id
  serves     = task.before.quorum
  surviving  = task.before.quorum ? null : local.surviving
  revision   = local.offered.revision
  backup     = task.fetch.name
  latest     = local.moment == "latest"
  member_ids = local.offered.member_ids
  own_file   = !local.compared.other_history && local.compared.saved == local.offered.revision
  lost       = local.lost
  salvaged   = local.salvaged_host
  committed  = coalesce(task.salvage.complete_up_to, 0)
  members = { for name, d in local.own_data : name => {
    log_readable = d.log_readable
    revision     = d.whole && d.lacks_revisions != true ? d.revision : 0
    applied      = d.applied
    keys_hash    = d.keys_hash
  } }
}
