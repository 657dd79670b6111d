# With keep_cluster: the member whose cluster continues.
locals {
  survivor  = task.data[local.hosts[0].name]
  keeps_wal = var.keep_cluster && local.survivor.replayable
  old_cluster = {
    cluster_id = concat(compact([local.survivor.cluster_id, local.old_id]), [""])[0]
    member_ids = distinct(flatten([for d in local.own_data : d.member_ids]))

    even_if_corrupt = var.even_if_alarm
  }
  keeping_note = join(" ", compact([
    local.keeps_wal ? "" : "The WAL on ${local.hosts[0].name} cannot be used, so writes that only this WAL had are lost.",
    length(local.alarms) == 0 ? "" : "The alarms of the old members end with them (${join(", ", local.alarms)}).",
  ]))
}

task "assert" "can_keep_cluster" {
  when          = var.keep_cluster
  condition     = local.named.is_member_data && local.named.host == local.hosts[0].name && !task.before.quorum
  error_message = "keep_cluster is for a cluster without a quorum, and for the data directory of the first host. Use recover-quorum-v3."
}
