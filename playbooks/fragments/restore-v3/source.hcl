# Finds the snapshot and reads it: a backup, a file, or the member to save.
variable "snapshot_on" {
  type        = host
  default     = null
  description = "The host that has the snapshot. Default: this machine. Without snapshot, the host whose member the new snapshot is taken from."
}

variable "snapshot_from_data_dir" {
  default     = false
  description = "The snapshot is a copied member/snap/db file, which has no checksum. Its database pages are checked, but its content cannot be verified."
}

locals {
  # snapshot may be HOST:/PATH or at:MOMENT. etcdplay has already made a relative path or time absolute.
  source_text     = coalesce(var.snapshot, "/")
  names_host_file = !startswith(local.source_text, "/") && strcontains(local.source_text, ":/")
  names_moment    = !var.snapshot_from_data_dir && startswith(local.source_text, "at:") && !local.names_host_file
  named_host      = join("", [for name, h in host : name if startswith(local.source_text, "${name}:/")])
  path_on_host    = trimprefix(local.source_text, "${local.named_host}:")
  snapshot_host   = var.snapshot_on != null || local.named_host == "" ? var.snapshot_on : host[local.named_host]
  wanted_moment   = local.names_moment ? trimprefix(local.source_text, "at:") : var.at

  # A sandbox has no backups, so rehearse builds the snapshot of the moment first, and passes its path as at.
  is_built = run.rehearsal && startswith(coalesce(var.at, "latest"), "/")
  moment   = local.is_built ? null : local.wanted_moment
  named    = local.is_built ? var.at : local.names_host_file ? local.path_on_host : var.snapshot

  # A backup or a moment is fetched to this machine, unless the snapshot is a path. Without either, a snapshot is saved.
  saves    = var.snapshot == null && var.at == null && !local.salvages
  backup   = local.moment != null || (local.snapshot_host == null && !startswith(local.source_text, "/"))
  snapshot = local.salvages ? task.salvage.path : local.backup ? task.fetch.path : local.named
  origin = (
    local.salvages ? "the salvaged data of ${local.salvaged_host}, at revision ${local.salvaged_revision}" :
    local.moment != null ? "revision ${task.fetch.revision}, recorded ${task.fetch.taken}" :
    local.backup ? "backup ${task.fetch.name}, taken ${task.fetch.taken}" :
    coalesce(var.snapshot, local.named, "a new snapshot")
  )

  # The member to take a snapshot of, and the host that has the snapshot; null for this machine.
  saver      = [for h in local.reachable : h if h.name == task.member.host]
  given_host = local.snapshot_host == null ? null : coalesce(local.snapshot_host, localhost).name
  source     = local.saves ? local.saver[0].name : local.given_host
  saved_file = "${cluster.on[coalesce(local.source, "localhost")].data_dir}.snapshot-${run.id}.db"
  given_data = "${cluster.on[coalesce(local.given_host, "localhost")].data_dir}/member/snap/db"

  # Whether the snapshot is the data of the member on that host.
  named_databases = [for below in ["", "/snap/db", "/member/snap/db"] : "${coalesce(local.named, "-")}${below}"]
  is_own_data     = contains(local.named_databases, local.given_data)

  # What the snapshot has. The results of a skipped task are null.
  offered    = merge(local.snapshot_host == null ? task.offered_here : task.offered_there, { taken = task.fetch.taken })
  revision   = coalesce(local.offered.revision, task.save.revision)
  unhashed   = var.snapshot_from_data_dir || !coalesce(local.offered.hashed, true)
  size       = coalesce(local.offered.size, task.save.size)
  auth       = coalesce(local.offered.auth_enabled, task.save.auth_enabled)
  kubernetes = coalesce(local.offered.kubernetes, task.save.kubernetes)
}

# A caller may know the snapshot only during the run. So both conditions repeat their when, or the plan would refuse.
task "assert" "one_source" {
  when = local.wanted_moment != null
  condition = (
    local.wanted_moment == null
    || ((var.snapshot == null || var.at == null) && local.snapshot_host == null && !var.snapshot_from_data_dir)
  )
  error_message = "at builds its own snapshot from the continuous backup. Leave out snapshot, snapshot_on and snapshot_from_data_dir, or leave out at."
}

task "assert" "one_snapshot_host" {
  when          = local.names_host_file
  condition     = !local.names_host_file || (local.named_host != "" && var.snapshot_on == null)
  error_message = var.snapshot_on == null ? "The inventory has no host for ${local.source_text}. Write snapshot=HOST:/PATH with the name of a host block." : "snapshot names its host already. Leave out snapshot_on."
}

include "restore-v3/salvage" {}

# After all checks that need no snapshot, since it can be large.
task "etcd_backup_fetch" "fetch" {
  when           = local.backup
  name           = local.wanted_moment == null ? coalesce(var.snapshot, "latest") : null
  at             = local.wanted_moment
  cluster_id     = local.old_id
  server_version = local.server
  allow_doubts   = true
}

task "etcd_snapshot_status" "offered_here" {
  when            = !local.saves && local.snapshot_host == null
  on              = localhost
  path            = coalesce(local.snapshot, local.file)
  server_version  = local.next_server
  skip_hash_check = var.snapshot_from_data_dir
}

task "etcd_snapshot_status" "offered_there" {
  when            = !local.saves && local.snapshot_host != null
  on              = coalesce(local.snapshot_host, localhost)
  path            = coalesce(local.snapshot, local.file)
  server_version  = local.next_server
  skip_hash_check = var.snapshot_from_data_dir
}

task "assert" "somebody_to_save" {
  condition     = !local.saves || length(task.before.running) > 0
  error_message = "No member is running, so no snapshot can be taken. Use an existing one with --var snapshot=/PATH. If there is none, use recover-quorum-v3, which continues with the data of a member."
}

task "etcd_snapshot_member" "member" {
  when  = local.saves
  hosts = local.snapshot_host == null ? task.before.running : [local.given_host]
}
