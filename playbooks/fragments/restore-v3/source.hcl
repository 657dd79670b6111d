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
  # A sandbox has no backups, so rehearse builds the snapshot of the moment first, and passes its path as at.
  is_built = run.rehearsal && startswith(coalesce(var.at, "latest"), "/")
  moment   = local.is_built ? null : var.at
  named    = local.is_built ? var.at : var.snapshot

  # A backup or a moment is fetched to this machine, unless the snapshot is a path. Without either, a snapshot is saved.
  saves    = var.snapshot == null && var.at == null
  backup   = local.moment != null || (var.snapshot_on == null && !startswith(coalesce(var.snapshot, "/"), "/"))
  snapshot = local.backup ? task.fetch.path : local.named
  origin = (
    local.moment != null ? "revision ${task.fetch.revision}, recorded ${task.fetch.taken}" :
    local.backup ? "backup ${task.fetch.name}, taken ${task.fetch.taken}" :
    coalesce(local.named, "a new snapshot")
  )

  # The member to take a snapshot of, and the host that has the snapshot; null for this machine.
  saver      = [for h in local.reachable : h if h.name == task.member.host]
  given_host = var.snapshot_on == null ? null : coalesce(var.snapshot_on, localhost).name
  source     = local.saves ? local.saver[0].name : local.given_host
  saved_file = "${cluster.on[coalesce(local.source, "localhost")].data_dir}.snapshot-${run.id}.db"
  given_data = "${cluster.on[coalesce(local.given_host, "localhost")].data_dir}/member/snap/db"

  # What the snapshot has. The results of a skipped task are null.
  offered    = merge(var.snapshot_on == null ? task.offered_here : task.offered_there, { taken = task.fetch.taken })
  revision   = coalesce(local.offered.revision, task.save.revision)
  size       = coalesce(local.offered.size, task.save.size)
  auth       = coalesce(local.offered.auth_enabled, task.save.auth_enabled)
  kubernetes = coalesce(local.offered.kubernetes, task.save.kubernetes)
}

task "assert" "one_source" {
  when          = var.at != null
  condition     = var.snapshot == null && var.snapshot_on == null && !var.snapshot_from_data_dir
  error_message = "at builds its own snapshot from the continuous backup. Leave out snapshot, snapshot_on and snapshot_from_data_dir, or leave out at."
}

# After all checks that need no snapshot, since it can be large.
task "etcd_backup_fetch" "fetch" {
  when           = local.backup
  name           = var.at == null ? coalesce(var.snapshot, "latest") : null
  at             = var.at
  cluster_id     = local.old_id
  server_version = local.server
  allow_doubts   = true
}

task "etcd_snapshot_status" "offered_here" {
  when            = !local.saves && var.snapshot_on == null
  on              = localhost
  path            = coalesce(local.snapshot, local.file)
  server_version  = local.server
  skip_hash_check = var.snapshot_from_data_dir
}

task "etcd_snapshot_status" "offered_there" {
  when            = !local.saves && var.snapshot_on != null
  on              = coalesce(var.snapshot_on, localhost)
  path            = coalesce(local.snapshot, local.file)
  server_version  = local.server
  skip_hash_check = var.snapshot_from_data_dir
}

task "assert" "somebody_to_save" {
  condition     = !local.saves || length(task.before.running) > 0
  error_message = "No member is running, so no snapshot can be taken. Use an existing one with --var snapshot=/PATH. If there is none, use recover-quorum-v3, which continues with the data of a member."
}

task "etcd_snapshot_member" "member" {
  when  = local.saves
  hosts = var.snapshot_on == null ? task.before.running : [local.given_host]
}
