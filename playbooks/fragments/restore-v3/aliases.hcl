# Names of earlier releases, which extensions may still read. The restore uses none of them, so you can skip this file.

# For extensions.
locals {
  # The source.
  saves           = local.from.is_new
  backup          = local.from.is_fetched
  wanted_moment   = local.from.moment
  given_host      = local.from.host
  is_own_data     = local.from.is_member_data
  names_host_file = local.from.names_host
  named_host      = local.from.named_host
  salvaged_host   = local.from.salvaged_host
  salvages        = var.salvage != null
  source          = local.sender
  revision        = local.found.revision
  size            = local.found.size
  auth            = local.found.auth_enabled
  kubernetes      = local.found.kubernetes
  named           = local.from.path
  snapshot        = local.snapshot_path
  origin          = etcd::describe_source(local.from, task.fetch, task.salvage.revision)
  source_text     = coalesce(var.snapshot, "/")
  path_on_host    = trimprefix(local.source_text, "${local.from.named_host}:")
  names_moment    = local.from.moment == null ? false : local.source_text == "at:${local.from.moment}"
  is_built        = run.rehearsal && startswith(coalesce(var.at, "latest"), "/")
  moment          = local.is_built ? null : local.from.moment
  given_data      = "${cluster.on[coalesce(local.given_host, "localhost")].data_dir}/member/snap/db"
  named_databases = [for below in ["", "/snap/db", "/member/snap/db"] : "${coalesce(local.named, "-")}${below}"]

  # The salvage. These names can be read before local.data_loss can.
  salvaged_revision = coalesce(task.salvage.revision, 0)
  salvaged_highest  = coalesce(task.salvage.highest_revision, 0)
  salvaged_index    = coalesce(task.salvage.index, 0)
  salvage_answer    = etcd::restore_loss(null, null, null).salvage.answer
  salvage_warning   = etcd::restore_loss(local.old_cluster, null, null).salvage.warning
  salvages_all      = !local.salvages ? false : etcd::restore_loss(local.old_cluster, local.offered, null).salvages_all
  counted_highest   = etcd::restore_loss(local.old_cluster, null, null).highest
  counted_data = { for name, d in task.data : name => name != local.salvaged_host ? d : merge(
    d, { whole = true, log_readable = true }, etcd::restore_loss(local.old_cluster, null, null).salvage.data,
  ) }

  # The loss.
  loss                 = local.data_loss.count
  sure                 = local.data_loss.answer
  loss_warning         = local.data_loss.warning
  crosses_loss         = task.other_sources.crosses_loss
  discarding           = etcd::restore_loss(null, null, task.other_sources).discarding
  uncounted            = etcd::restore_loss(local.old_cluster, null, task.other_sources).uncounted
  uncounted_warning    = etcd::restore_loss(null, null, task.other_sources).uncounted_warning
  diverged_warning     = etcd::restore_loss(null, null, { diverged = true, crosses_loss = false, uncounted = [] }).warning
  hosts_without_wal    = [for name in local.left.no_log : name if name != local.salvaged_host]
  lacks_quorum_of_wals = !task.before.quorum && 2 * length(local.hosts_without_wal) > length(cluster.members)

  # The loss after the stop.
  final_loss        = etcd::final_loss(local.counted_last_data, local.loss)
  own_last_data     = [for name, d in task.last_data : d if !contains(task.before.other, name)]
  counted_last_data = [for name, counted in local.loss_at_stop.hosts : merge(task.last_data[name], counted)]
  recounted = [
    for d in flatten([for s in task.swap : s.recounted if s.recounted != null]) :
    merge(d, etcd::loss_after_stop(local.data_loss, {}, [[d]]).hosts[d.host]) if !contains(task.before.other, d.host)
  ]

  # Parts of earlier calculations and sentences.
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
