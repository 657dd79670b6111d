# With keep_cluster: the member whose cluster continues.
locals {
  survivor  = task.data[local.hosts[0].name]
  keeps_wal = var.keep_cluster && local.survivor.copy.intact && local.survivor.log_readable
  old_cluster = {
    cluster_id = concat(compact([local.survivor.cluster_id, local.old_id]), [""])[0]
    member_ids = distinct(flatten([for d in local.own_data : d.member_ids]))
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

task "assert" "survivor_not_corrupt" {
  when          = var.keep_cluster && !var.even_if_alarm
  condition     = !contains(local.alarms, "CORRUPT of member ${local.survivor.member_id}")
  error_message = "etcd has raised the alarm CORRUPT for the data on ${local.hosts[0].name}. Name another survivor, restore a backup, or keep this data with --var even_if_alarm=true."
}
