# What the restore loses: writes on the old members, and writes that only another backup or the recording has.
locals {
  old_cluster = {
    data          = task.data
    remains       = task.before
    members       = cluster.members[*].name
    salvaged_host = local.from.salvaged_host
    salvage       = task.salvage
  }
  restores  = merge(local.offered, { revision = local.found.revision })
  data_loss = etcd::restore_loss(local.old_cluster, local.restores, task.other_sources)

  # For the task below, which runs before a new snapshot is saved.
  compared  = etcd::restore_loss(local.old_cluster, local.offered, null).count
  surviving = max(task.before.revision, [for d in local.own_data : d.revision if d.usable]...)

  # Like a salvage, a member's WAL may end with entries that another leader has replaced.
  is_of_member = local.from.is_member_data && contains(keys(local.own_data), coalesce(local.from.host, "localhost"))
  is_replayed  = local.is_of_member && task.replay.path != null

  remarks = join("", [for text in task.other_sources.remarks : "; ${text}"])
}

task "etcd_sources" "other_sources" {
  cluster_id = local.old_id
  serves     = task.before.quorum
  surviving  = task.before.quorum ? null : local.surviving
  revision   = local.offered.revision
  backup     = task.fetch.name
  latest     = local.from.moment == "latest"
  member_ids = local.offered.member_ids
  own_file   = !local.compared.other_history && local.compared.saved == local.offered.revision
  lost       = local.lost
  salvaged   = local.is_replayed ? local.from.host : local.from.salvaged_host
  committed  = local.is_replayed ? task.data[local.from.host].revision : coalesce(task.salvage.complete_up_to, 0)
  members = { for name, d in local.own_data : name => {
    log_readable = d.log_readable
    revision     = d.usable ? d.revision : 0
    applied      = d.applied
    keys_hash    = d.keys_hash
  } }
}
