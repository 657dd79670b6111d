# For extensions.
locals {
  quota            = etcd::quota(local.size, local.restored[*].name, task.settings, cluster.settings).quota
  quota_not_known  = etcd::quota(0, local.restored[*].name, task.settings, cluster.settings).not_known
  data_ids         = distinct([for name, d in local.own_data : d.cluster_id if d.cluster_id != ""])
  id_of_data       = local.left.cluster_id
  known            = local.left.highest
  no_log           = local.left.no_log
  most_lack_log    = local.left.doubt != ""
  with_log         = [for name, d in local.own_data : name if d.log_readable]
  snapshot_ids     = coalesce(local.offered.member_ids, [])
  checksum         = coalesce(local.offered.checksum, "none")
  member_ids       = flatten([for d in local.own_data : d.member_ids])
  same_members     = anytrue([for id in local.member_ids : contains(local.snapshot_ids, id)])
  same_again       = contains([for d in local.own_data : d.restored_from if d.restored_from != ""], local.checksum)
  best_revision    = etcd::reach(local.own_data, task.before).revision
  best_applied     = etcd::reach(local.own_data, task.before).applied
  beyond           = etcd::reach(local.own_data, task.before).beyond
  taken            = local.backup ? " (${task.fetch.taken})" : ""
  other_history    = etcd::loss(task.data, task.before, cluster.members[*].name, local.offered).other_history
  counted          = etcd::loss(task.data, task.before, cluster.members[*].name, local.offered).counted
  or_more          = etcd::loss(task.data, task.before, cluster.members[*].name, local.offered).doubt
  saved            = local.loss.saved
  lacks            = local.loss.revisions
  stake            = local.loss.message
  by_time          = etcd::raise_revision(0, 0, run.started_at).revision
  raised           = local.raise.revision
  lacks_at_last    = local.final_loss.revisions
  revision_at_last = max(0, [for d in local.own_last_data : d.revision]...)
  highest          = max(local.known, local.revision)
  later_writes     = "Everything written after revision ${local.revision} of the snapshot${local.taken}"
  skipped_note     = local.saved == local.revision ? "" : " An earlier restore has skipped the others."
  other_data       = "not the restored cluster ${local.cluster_id}: etcd does not use the data in ${cluster.data_dir}. Find the data directory that ${cluster.unit} uses, set it as data_dir in the inventory, and restore again"
}
