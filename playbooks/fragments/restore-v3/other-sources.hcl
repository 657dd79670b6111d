# Whether another source has writes that the snapshot lacks. The headline says so.
locals {
  surviving = max(task.before.revision, [for d in local.own_data : d.revision if d.whole && d.lacks_revisions != true]...)
  compared  = etcd::loss(local.counted_data, task.before, cluster.members[*].name, local.saves ? null : local.offered)
  remarks   = join("", [for text in task.other_sources.remarks : "; ${text}"])

  # Revisions from before and after a data loss cannot be subtracted.
  crosses_loss = task.other_sources.crosses_loss
  discarding   = !local.crosses_loss ? "" : "So is everything that the cluster has written since its data loss, whatever its revision."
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
}
