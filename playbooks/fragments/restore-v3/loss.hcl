# What the restore loses: writes on the old members, and writes that only another backup or the recording has.
task "etcd_restore_loss" "loss" {
  cluster_id = local.old_id
  serves     = task.before.quorum
  answering  = { revision = task.before.revision, applied = task.before.applied }
  copies     = [for d in local.own_data : d.copy]
  others     = [for name, d in task.data : d.copy if contains(task.before.other, name)]
  lost       = local.lost

  snapshot = {
    revision   = local.offered.revision
    applied    = local.offered.applied
    member_ids = local.offered.member_ids
    checksum   = local.offered.checksum
  }
  backup = task.fetch.name
  taken  = task.fetch.taken
  latest = local.from.moment == "latest"

  member = (
    local.from.is_new ? task.member.host :
    var.salvage != null ? local.from.salvaged_host :
    local.from.is_member_data ? coalesce(local.from.host, "localhost") : null
  )
  replayed  = task.replay.path != null
  continues = var.keep_cluster
  salvage = {
    highest_revision = task.salvage.highest_revision
    index            = task.salvage.index
    complete_up_to   = task.salvage.complete_up_to
    member_id        = task.salvage.member_id
    verdict          = task.salvage.verdict
    unproven         = task.salvage.unproven
  }
}
