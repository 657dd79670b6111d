# With salvage, the snapshot is made from the damaged data of a member.
variable "salvage" {
  type        = host
  default     = null
  description = "The host of a member whose data is damaged, instead of snapshot. The snapshot is made as by the salvage command, and must not be partial."
}

locals {
  salvages      = var.salvage != null
  salvaged_host = local.salvages ? coalesce(var.salvage, localhost).name : ""

  # The results of a skipped task are null.
  salvaged_revision = coalesce(task.salvage.revision, 0)
  salvaged_highest  = coalesce(task.salvage.highest_revision, 0)
  salvaged_index    = coalesce(task.salvage.index, 0)

  # The loss is counted with what the salvage has found on its host, and with any write since then.
  counted_data = {
    for name, d in task.data : name => name != local.salvaged_host ? d : merge(d, {
      whole        = true
      log_readable = true
      revision     = local.salvaged_highest
      applied      = local.salvaged_index
      ahead        = max(d.last_write - local.salvaged_index, 0)
      member_ids   = compact(concat(d.member_ids, [task.salvage.member_id]))
    })
  }
  counted_highest = etcd::loss(local.counted_data, task.before, cluster.members[*].name, null).highest

  salvage_answer  = "use the salvaged data"
  salvage_warning = "The salvaged data of ${local.salvaged_host} is ${coalesce(task.salvage.verdict, "unused")}. Unproven: ${join("; ", coalesce(task.salvage.unproven, []))}."

  # If no host is known to have more than was salvaged, one confirmation is enough.
  salvages_all = !local.salvages ? false : !task.before.quorum && local.compared.revisions == 0 && local.compared.doubt == ""
}

task "assert" "only_salvage" {
  when          = local.salvages
  condition     = var.snapshot == null && var.at == null && var.snapshot_on == null && !var.snapshot_from_data_dir
  error_message = "salvage makes its own snapshot. Leave out snapshot, at, snapshot_on and snapshot_from_data_dir, or leave out salvage."
}

task "assert" "salvages_member" {
  when          = local.salvages
  condition     = contains(keys(local.own_data), local.salvaged_host)
  error_message = "salvage must name the host of a member that is not lost and has this cluster's data. For other data, use the salvage command, and pass its result as snapshot."
}

task "etcd_salvage" "salvage" {
  when = local.salvages
  host = local.salvaged_host
}
