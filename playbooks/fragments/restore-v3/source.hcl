# Gets the snapshot, and reads it. For a new snapshot, it only chooses the member.
locals {
  # The source that the variables name, and the one that is restored. Its kind is backup, file, moment, salvage or new.
  choice = {
    snapshot               = var.snapshot
    at                     = var.at
    salvage                = var.salvage
    snapshot_on            = var.snapshot_on
    snapshot_from_data_dir = var.snapshot_from_data_dir
  }
  named = etcd::restore_source(local.choice, cluster.on, run.rehearsal)
  from = (
    task.best.snapshot == null
    ? local.named
    : etcd::restore_source(merge(local.choice, { snapshot = task.best.snapshot }), cluster.on, false)
  )

  # The results of a skipped task are null. So local.offered has only nulls for a new snapshot.
  given_host    = local.from.host == null ? null : host[local.from.host]
  snapshot_host = task.replay.path == null ? local.given_host : null
  snapshot_path = (
    var.salvage != null ? task.salvage.path :
    local.from.is_fetched ? task.fetch.path :
    task.replay.path != null ? task.replay.path :
    local.from.path
  )
  offered = local.snapshot_host == null ? task.offered_here : task.offered_there

  saves             = !var.keep_cluster && local.from.is_new
  is_sent_from_here = !local.from.is_new && local.snapshot_host == null
  alarms            = local.from.is_new ? task.before.alarms : local.offered.alarms

  # The member that a new snapshot is taken from, and the host that has the snapshot; null for this machine.
  saver      = [for h in local.reachable : h if h.name == task.member.host]
  sender     = local.from.is_new ? local.saver[0].name : task.replay.path == null ? local.from.host : null
  saved_file = "${cluster.on[coalesce(local.sender, "localhost")].data_dir}.snapshot-${run.id}.db"

  # The snapshot, whatever its source.
  found = {
    path       = coalesce(local.offered.path, local.saved_file)
    sha256     = coalesce(local.offered.sha256, task.save.sha256)
    revision   = coalesce(local.offered.revision, task.save.revision)
    size       = coalesce(local.offered.size, task.save.size)
    kubernetes = coalesce(local.offered.kubernetes, task.save.kubernetes)
  }

  # If no host has etcd yet, the backup shows which version the cluster had.
  version_to_install = concat(compact([task.host_needs.version, task.fetch.version]), [cluster.install.version])[0]
  installs_version   = length(local.lacking_etcd) > 0 ? local.version_to_install != "" : false
  next_server        = local.installs_version ? local.version_to_install : local.server
}

task "assert" "one_source" {
  condition     = local.named.problem == ""
  error_message = local.named.problem
}

task "etcd_best_source" "best" {
  when       = local.named.is_new && var.snapshot_on == null && !task.before.quorum
  cluster_id = local.old_id
  copies     = [for d in local.own_data : d.copy]
  revision   = task.before.revision
  lost       = local.lost
}

task "assert" "salvages_member" {
  when          = var.salvage != null
  condition     = contains(keys(local.own_data), local.from.salvaged_host)
  error_message = "salvage must name the host of a member that is not lost and has this cluster's data. For other data, use the salvage command, and pass its result as snapshot."
}

task "etcd_salvage" "salvage" {
  when = var.salvage != null
  host = local.from.salvaged_host
}

# After all checks that need no snapshot, since it can be large.
task "etcd_backup_fetch" "fetch" {
  when           = local.from.is_fetched
  name           = local.from.backup
  at             = local.from.moment
  cluster_id     = local.old_id
  server_version = local.server
  allow_doubts   = true
}

task "etcd_wal_replay" "replay" {
  when = !var.keep_cluster && !var.snapshot_from_data_dir && local.from.kind == "file"
  host = local.from.host
  path = coalesce(local.from.path, local.file)
}

task "etcd_snapshot_status" "offered_here" {
  when            = !local.from.is_new && local.snapshot_host == null
  on              = localhost
  path            = coalesce(local.snapshot_path, local.file)
  server_version  = local.next_server
  skip_hash_check = var.snapshot_from_data_dir
}

task "etcd_snapshot_status" "offered_there" {
  when            = !local.from.is_new && local.snapshot_host != null
  on              = coalesce(local.snapshot_host, localhost)
  path            = coalesce(local.snapshot_path, local.file)
  server_version  = local.next_server
  skip_hash_check = var.snapshot_from_data_dir
}

task "assert" "somebody_to_save" {
  condition     = !local.from.is_new || length(task.before.running) > 0
  error_message = "No member is running, so no snapshot can be taken. Use an existing one with --var snapshot=/PATH. If there is none, use recover-quorum-v3, which continues with the data of a member."
}

task "etcd_snapshot_member" "member" {
  when  = local.saves
  hosts = local.given_host == null ? task.before.running : [local.from.host]
}
